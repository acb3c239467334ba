"""Measures and relates shapes on the sphere in plain ways. It decides only where the two servers disagree."""

import math
from dataclasses import replace
from itertools import pairwise

from geometry import POLYGON, Shape, Vertex

RADIUS = 6371008.771415059


def vector(at: Vertex) -> Vertex:
    longitude, latitude = math.radians(at[0]), math.radians(at[1])
    return math.cos(latitude) * math.cos(longitude), math.cos(latitude) * math.sin(longitude), math.sin(latitude)


def dot(a: Vertex, b: Vertex) -> float:
    return math.fsum(one * other for one, other in zip(a, b))


def cross(a: Vertex, b: Vertex) -> Vertex:
    """Subtracting `a` changes nothing but the rounding errors, which it avoids for near vectors."""
    x, y, z = (other - one for one, other in zip(a, b))
    return a[1] * z - a[2] * y, a[2] * x - a[0] * z, a[0] * y - a[1] * x


def unit(a: Vertex) -> Vertex:
    return tuple(number / math.hypot(*a) for number in a)


def gnomonic(shapes: list[Shape]) -> list[Shape]:
    """Projects shapes within one hemisphere onto a plane in which great circles are straight."""
    centre = unit(tuple(map(math.fsum, zip((0, 0, 1e-9), *(vector(at) for shape in shapes for at in shape.vertices())))))
    east = unit(cross((0.6, 0.48, 0.64), centre))
    axes = east, cross(centre, east)

    def projected(shape: Shape) -> Shape:
        chains = tuple(
            tuple(tuple(round(dot(at, axis) / dot(at, centre), 15) for axis in axes) for at in map(vector, chain)) for chain in shape.chains
        )
        return replace(shape, extra="", srid=0, chains=chains, members=tuple(map(projected, shape.members)))

    return [projected(shape.without_empty_members()) for shape in shapes]


def angle_to_arc(at: Vertex, start: Vertex, end: Vertex) -> float:
    normal = cross(start, end)
    if math.hypot(*normal) > 1e-14 and dot(cross(start, at), normal) > 0 and dot(cross(at, end), normal) > 0:
        return abs(math.asin(dot(at, unit(normal))))
    return min(math.atan2(math.hypot(*cross(at, other)), dot(at, other)) for other in (start, end))


def angle_between(one: Shape, other: Shape) -> float:
    """Returns the distance in radians between shapes that do not intersect."""
    return min(
        angle_to_arc(vector(at), vector(start), vector(end))
        for points, arcs in ((one, other), (other, one))
        for at in points.vertices()
        for chain in arcs.all_chains()
        for start, end in pairwise((chain[0], *chain))
    )


def ring_area(ring: tuple[Vertex, ...]) -> float:
    """Returns the area on the unit sphere, as a sum of triangles."""
    apex, edges = vector(ring[0]), pairwise(map(vector, ring))
    volumes = ((dot(cross(apex, a), tuple(q - p for p, q in zip(apex, b))), 1 + dot(apex, a) + dot(a, b) + dot(b, apex)) for a, b in edges)
    return abs(math.fsum(2 * math.atan2(*pair) for pair in volumes))


def area(shape: Shape) -> float:
    rings = ((number, ring) for part in shape.parts() if part.kind == POLYGON for number, ring in enumerate(part.chains))
    return RADIUS**2 * math.fsum(-ring_area(ring) if number else ring_area(ring) for number, ring in rings)
