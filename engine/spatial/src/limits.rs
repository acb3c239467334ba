//! The limits on shapes, and the guard around library calls.

use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::{Coord, Error, Result};

/// The greatest depth of collections within collections.
pub const NESTING_MAX: usize = 64;
/// The greatest number of vertices in a shape.
pub const VERTICES_MAX: usize = 20_000_000;
/// The greatest number of vertices that one library call may receive.
const LIBRARY_VERTICES_MAX: usize = 5_000_000;
/// The number of vertices from which a library call runs on a thread that a cancelled statement can abandon.
const LONG_CALL_VERTICES: usize = 2_000;
/// The memory that the libraries need for each vertex, in graphs and indexes.
const LIBRARY_VERTEX_BYTES: usize = 400;

/// Announces a result with this many vertices, before it is built. The count is a float, because it often comes from a division.
pub fn reserve_vertices(count: f64) -> Result<()> {
    if count.is_nan() || count > VERTICES_MAX as f64 {
        return Err(Error::limit(format!("a geometry cannot have more than {VERTICES_MAX} vertices")));
    }
    sextant_resources::reserve(count as usize * size_of::<Coord>());
    Ok(())
}

/// Runs a library call on this many vertices. It reserves memory first, and turns a panic into an error. `work` must not reach a
/// checkpoint, because that unwinds too.
pub fn guarded<T>(vertices: usize, work: impl FnOnce() -> T) -> Result<T> {
    if vertices > LIBRARY_VERTICES_MAX {
        return Err(Error::limit(format!(
            "this function accepts at most {LIBRARY_VERTICES_MAX} vertices; divide the geometry, or simplify it"
        )));
    }
    if vertices >= LONG_CALL_VERTICES {
        sextant_resources::expect_long_call();
    }
    sextant_resources::reserve(vertices * LIBRARY_VERTEX_BYTES);
    sextant_resources::checkpoint_after(vertices * LIBRARY_VERTEX_BYTES);
    catch_unwind(AssertUnwindSafe(work)).map_err(|_| {
        Error::invalid("the geometry library failed on this input; check it with ST_IsValid, or repair it with ST_MakeValid")
    })
}
