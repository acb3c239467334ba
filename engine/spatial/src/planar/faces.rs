//! The polygons that a network of lines encloses.

use std::collections::{BTreeMap, HashMap, HashSet};

use sextant_resources::{checkpoint, reserve};

use super::edges::{EdgeList, Windings};
use super::fill::dissolve;
use super::overlay::polygonal;
use super::segment::{Key, key, segment_key, side};
use super::validity::polygons_defect;
use super::{Location, Rings, check_coordinates, common_srid, signed_area, without_m, without_repeats};
use crate::{Coord, Geometry, Result, Shape};

/// Returns the paths that meet only in their ends, each in both directions: those of path n at 2n and 2n + 1.
fn directed_paths(paths: &[Vec<Coord>]) -> Vec<Vec<Coord>> {
    let (mut directed, mut seen) = (Vec::new(), HashSet::new());
    for path in paths.iter().map(|path| without_repeats(path)).filter(|path| path.len() > 1) {
        checkpoint();
        reserve(4 * size_of_val(&path[..]));
        let backward: Vec<Coord> = path.iter().rev().copied().collect();
        let [one, other] = [&path, &backward].map(|path| path.iter().map(|at| key(*at)).collect::<Vec<_>>());
        if seen.insert(one.min(other)) {
            directed.extend([path, backward]);
        }
    }
    directed
}

/// Returns for each directed path the next one around the face on its right.
fn successors(paths: &[Vec<Coord>]) -> Vec<usize> {
    let mut leaving: HashMap<Key, Vec<(f64, usize)>> = HashMap::new();
    for (number, path) in paths.iter().enumerate() {
        let direction = (path[1].y - path[0].y + 0.0).atan2(path[1].x - path[0].x);
        leaving.entry(key(path[0])).or_default().push((direction, number));
    }
    let mut next = vec![0; paths.len()];
    for fan in leaving.values_mut() {
        fan.sort_by(|a, b| a.0.total_cmp(&b.0));
        // Angles are rounded, so an exact test orders those that are nearly equal.
        for mut position in 1..fan.len() {
            while position > 0 && fan[position].0 - fan[position - 1].0 < 1e-12 {
                checkpoint();
                let (before, own) = (&paths[fan[position - 1].1], &paths[fan[position].1]);
                if side(before[0], before[1], own[1]) >= 0 {
                    break;
                }
                fan.swap(position - 1, position);
                position -= 1;
            }
        }
        for (position, (_, path)) in fan.iter().enumerate() {
            next[path ^ 1] = fan[(position + 1) % fan.len()].1;
        }
    }
    next
}

/// Returns the rings around all faces, each with its face on the right. Dangling and connecting paths belong to none.
fn face_rings(paths: &[Vec<Coord>]) -> Vec<Vec<Coord>> {
    let next = successors(paths);
    let (mut is_used, mut rings) = (vec![false; paths.len()], Vec::new());
    for mut path in 0..paths.len() {
        // The walk is cut into a ring whenever it returns to a node.
        let (mut walk, mut positions) = (Vec::<usize>::new(), HashMap::new());
        while !std::mem::replace(&mut is_used[path], true) {
            checkpoint();
            positions.insert(key(paths[path][0]), walk.len());
            walk.push(path);
            if let Some(&start) = positions.get(&key(paths[path ^ 1][0])) {
                let cycle = walk.split_off(start);
                let mut ring = vec![paths[cycle[0]][0]];
                for member in &cycle {
                    positions.remove(&key(paths[*member][0]));
                    ring.extend(paths[*member].iter().skip(1));
                }
                if cycle[0] != path ^ 1 {
                    rings.push(ring);
                }
            }
            path = next[path];
        }
    }
    rings
}

/// Returns the faces between paths that meet only in their ends.
pub(super) fn faces(paths: &[Vec<Coord>]) -> Vec<Rings> {
    let mut rings = face_rings(&directed_paths(paths));
    rings.retain(|ring| polygons_defect(&[vec![ring.clone()]], false).is_none());
    let (shells, holes): (Vec<_>, Vec<_>) = rings.into_iter().partition(|ring| signed_area(ring) < 0.0);
    let mut list = EdgeList::default();
    shells.iter().for_each(|shell| list.add_path(shell, 1));
    let (index, areas) = (list.indexed(), shells.iter().map(|shell| -signed_area(shell)).collect::<Vec<_>>());
    let mut polygons: Vec<Rings> = shells.into_iter().map(|shell| vec![shell]).collect();
    for hole in holes {
        // A hole may touch its shell in a vertex, but shares no edge with it.
        let (start, edge) = ([hole[0], hole[1]], segment_key(hole[0], hole[1]));
        let (mut windings, mut filling) = (BTreeMap::<usize, Windings>::new(), Vec::new());
        index.for_each_on_ray(hole[0], |near| {
            windings.entry(near.path).or_default().add_near(near, start);
            filling.extend((segment_key(near.from, near.to) == edge).then_some(near.path));
        });
        windings
            .retain(|shell, windings| windings.location() == Location::Interior && !filling.contains(shell));
        if let Some(shell) = windings.into_keys().min_by(|a, b| areas[*a].total_cmp(&areas[*b])) {
            polygons[shell].push(hole);
        }
    }
    polygons
}

/// Returns the area of the faces, without each face that exactly fills a hole of one that is kept.
pub(super) fn enclosed_area(paths: &[Vec<Coord>]) -> Result<Vec<Rings>> {
    let mut all = faces(paths);
    if all.len() < 2 {
        return Ok(all);
    }
    let identity = |ring: &[Coord]| {
        let mut edges: Vec<_> = ring.windows(2).map(|ends| segment_key(ends[0], ends[1])).collect();
        edges.sort_unstable();
        edges
    };
    // A face is larger than any in its holes, and so comes before them.
    all.sort_by_cached_key(|rings| std::cmp::Reverse(signed_area(&rings[0]).abs().to_bits()));
    let mut holes = HashSet::new();
    all.retain(|rings| {
        checkpoint();
        let is_kept = !holes.contains(&identity(&rings[0]));
        holes.extend(rings.iter().skip(1).filter(|_| is_kept).map(|hole| identity(hole)));
        is_kept
    });
    dissolve(all)
}

fn paths_of(all: &[&Geometry]) -> Result<Vec<Vec<Coord>>> {
    let mut paths = Vec::new();
    for one in all {
        check_coordinates(&one.shape)?;
        one.shape.for_each_path(&mut |path| paths.push(path.to_vec()));
    }
    Ok(paths)
}

/// Returns the collection of the faces between lines that meet only in their ends, or `None` without any input.
pub fn polygonize(all: &[&Geometry]) -> Result<Option<Geometry>> {
    common_srid("ST_Polygonize", all)?;
    let Some(model) = all.iter().find(|one| one.dimensions.has_z).or(all.first()) else { return Ok(None) };
    Ok(Some(without_m(
        model,
        Shape::Collection(faces(&paths_of(all)?).into_iter().map(Shape::Polygon).collect()),
    )))
}

/// Returns the area that a shape's lines enclose, in which inner rings are holes, or `None` if they enclose none.
pub fn build_area(input: &Geometry) -> Result<Option<Geometry>> {
    let polygons = enclosed_area(&paths_of(&[input])?)?;
    Ok((input.shape.is_empty() || !polygons.is_empty()).then(|| without_m(input, polygonal(polygons))))
}
