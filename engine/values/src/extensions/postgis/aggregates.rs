//! The aggregates that collect geometries or their boxes.

use sextant_spatial::{Geometry, edit, planar};

use super::boxes::SpatialBox;
use super::value::{optional_geometry, spatial};
use crate::calling::CallContext;
use crate::calling::args::float;
use crate::extensions::{Accumulator, ExtensionAggregate};
use crate::{DataType, Datum, SqlResult, SqlType, function};

struct Extent(Option<SpatialBox>);

impl Accumulator for Extent {
    fn add(&mut self, args: &[Datum], cx: &CallContext<'_>) -> SqlResult<usize> {
        let own = SpatialBox::around(spatial(&args[0])?, cx.result.oid == SqlType::BOX3D.oid)?;
        self.0 = self.0.into_iter().chain(own).reduce(SpatialBox::union);
        Ok(0)
    }

    fn result(&self, _: &CallContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.map_or(Datum::Null, SpatialBox::into_datum))
    }
}

/// Computes a result from all geometries, and from the size of a grid, which is negative if none is given.
type Combine = fn(Vec<Geometry>, f64) -> sextant_spatial::Result<Option<Geometry>>;

/// Keeps its geometries, and combines them at the end.
struct Collected {
    values: Vec<Datum>,
    grid_size: f64,
    combine: Combine,
}

fn collecting(combine: Combine) -> Box<dyn Accumulator> {
    Box::new(Collected { values: Vec::new(), grid_size: -1.0, combine })
}

impl Accumulator for Collected {
    fn add(&mut self, args: &[Datum], _: &CallContext<'_>) -> SqlResult<usize> {
        if args[0].is_null() {
            return Ok(0);
        }
        self.values.push(args[0].clone());
        self.grid_size = args.get(1).filter(|size| !size.is_null()).map_or(self.grid_size, float);
        Ok(size_of::<Datum>() + args[0].heap_bytes())
    }

    fn result(&self, _: &CallContext<'_>) -> SqlResult<Datum> {
        let Collected { grid_size, combine, .. } = *self;
        let run = move |values: &[Datum]| {
            let all = values.iter().map(|value| spatial(value)?.to_geometry()).collect::<SqlResult<_>>()?;
            optional_geometry(combine(all, grid_size)?)
        };
        sextant_resources::call(
            combine as usize,
            sextant_resources::is_large(std::iter::once(
                self.values.iter().map(Datum::estimated_bytes).sum(),
            )),
            || run(&self.values),
            || {
                let values = self.values.clone();
                Box::new(move || run(&values))
            },
        )?
    }
}

fn union() -> Box<dyn Accumulator> {
    collecting(|all, grid_size| planar::union_all(&all.iter().collect::<Vec<_>>(), grid_size))
}

fn collect() -> Box<dyn Accumulator> {
    collecting(|all, _| edit::collect(all))
}

pub(super) const ALL: &[ExtensionAggregate] = &[
    function!("st_extent", [GEOMETRY] -> BOX2D, || Box::new(Extent(None))),
    function!("st_3dextent", [GEOMETRY] -> BOX3D, || Box::new(Extent(None))),
    function!("st_union", [GEOMETRY] -> GEOMETRY, union),
    function!(nullable "st_union", [GEOMETRY, FLOAT8] -> GEOMETRY, union),
    function!("st_memunion", [GEOMETRY] -> GEOMETRY, union),
    function!("st_collect", [GEOMETRY] -> GEOMETRY, collect),
    function!("st_memcollect", [GEOMETRY] -> GEOMETRY, collect),
    function!("st_makeline", [GEOMETRY] -> GEOMETRY, || collecting(|all, _| edit::make_line(all))),
    function!("st_polygonize", [GEOMETRY] -> GEOMETRY, || collecting(|all, _| planar::polygonize(&all.iter().collect::<Vec<_>>()))),
    super::tiles::AGGREGATES[0],
    super::tiles::AGGREGATES[1],
    super::tiles::AGGREGATES[2],
    super::tiles::AGGREGATES[3],
    super::tiles::AGGREGATES[4],
];
