//! Functions that take shapes apart, assemble them or move their vertices. They keep Z and M.

mod assemble;
mod densify;
mod inspect;
mod linear;
mod order;
mod parts;
mod paths;
mod thin;
mod tiling;
mod vertices;

pub use assemble::{collect, envelope_shape, make_line, make_polygon, rectangle, zm_flag};
pub use densify::{segmentize, smooth};
pub use inspect::{
    dimension, first_vertex, has_stored_box, is_closed, member, member_count, memory_size, ring_count,
    single_precision_box, summary,
};
pub use linear::{add_measure, interpolate_points, locate_along, locate_point, substring};
pub use order::{force_clockwise, is_oriented, normalize, reverse};
pub use parts::{
    Piece, boundary, dump, dump_points, dump_rings, dump_segments, extract, homogenize, points, to_multi,
};
pub use thin::{remove_repeated_points, simplify, simplify_by_area};
pub use tiling::Tiling;
pub use vertices::{
    add_point, affine, force_dimensions, remove_point, scale, set_point, shift_longitude, snap_to_grid,
    swap_ordinates,
};
