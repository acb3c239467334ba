"""Relates and overlays two valid shapes in rational arithmetic. It is slow, and decides only where the two servers disagree."""

import math
import re
from collections import Counter
from collections.abc import Callable
from fractions import Fraction
from functools import lru_cache
from itertools import combinations, pairwise

from geometry import LINE, POINT, POLYGON, Shape

Point = tuple[Fraction, Fraction]
Edge = tuple[Point, Point]
INTERIOR, BOUNDARY, EXTERIOR = range(3)
# The sides of an edge are sampled at this share of its length, which is less than any gap between the generated shapes.
STEP = Fraction(1, 2**200)

OPERATIONS: dict[str, Callable[[bool, bool], bool]] = {
    "intersection": lambda one, other: one and other,
    "union": lambda one, other: one or other,
    "difference": lambda one, other: one and not other,
    "symdifference": lambda one, other: one != other,
    "symmetricdifference": lambda one, other: one != other,
}


def cross(a: Point, b: Point, c: Point) -> Fraction:
    return (b[0] - a[0]) * (c[1] - a[1]) - (b[1] - a[1]) * (c[0] - a[0])


def is_on(at: Point, edge: Edge) -> bool:
    a, b = edge
    return min(a, b) <= at <= max(a, b) and min(a[1], b[1]) <= at[1] <= max(a[1], b[1]) and cross(a, b, at) == 0


def crossing(one: Edge, other: Edge) -> Point | None:
    (a, b), (c, d) = one, other
    before, after = cross(c, d, a), cross(c, d, b)
    if before * after >= 0 or cross(a, b, c) * cross(a, b, d) >= 0:
        return None
    share = before / (before - after)
    return a[0] + share * (b[0] - a[0]), a[1] + share * (b[1] - a[1])


class Operand:
    """The union of a shape's parts."""

    def __init__(self, shape: Shape, rule: int) -> None:
        def chains(kind: int) -> list[list[list[Point]]]:
            parts = (part for part in shape.parts() if part.kind == kind and part.chains)
            return [[[(Fraction(at[0]), Fraction(at[1])) for at in chain] for chain in part.chains] for part in parts]

        self.points = {chain[0] for (chain,) in chains(POINT)}
        self.lines = [edge for (chain,) in chains(LINE) for edge in pairwise(chain)]
        self.polygons = [[edge for ring in rings for edge in pairwise(ring)] for rings in chains(POLYGON)]
        self.rings = [edge for edges in self.polygons for edge in edges]
        ends = Counter(end for (chain,) in chains(LINE) for end in (chain[0], chain[-1]))
        self.boundary = {end for end, count in ends.items() if (count % 2 == 1, True, count > 1, count == 1)[rule - 1]}
        self.dimension = 2 if self.polygons else 1 if self.lines else 0

    def encloses(self, at: Point) -> bool:
        """The answer is arbitrary on a ring."""

        def is_passed(a: Point, b: Point) -> bool:
            return (a[1] > at[1]) != (b[1] > at[1]) and (cross(a, b, at) > 0) == (b[1] > a[1])

        return any(sum(is_passed(a, b) for a, b in edges) % 2 for edges in self.polygons)

    def locate(self, at: Point, around: list[bool]) -> int:
        """`around` tells for each face that touches the point whether it is in a polygon."""
        if any(around):
            return INTERIOR if all(around) else BOUNDARY
        if at in self.boundary:
            return BOUNDARY
        return INTERIOR if at in self.points or any(is_on(at, edge) for edge in self.lines) else EXTERIOR


class Arrangement:
    """The edges of both shapes, cut wherever they meet. Each piece knows its location in each shape, and that of its two sides."""

    def __init__(self, one: Shape, other: Shape, rule: int) -> None:
        self.operands = operands = Operand(one, rule), Operand(other, rule)
        edges = {edge for operand in operands for edge in operand.lines + operand.rings}
        nodes = {at for edge in edges for at in edge} | operands[0].points | operands[1].points
        nodes |= {at for pair in combinations(edges, 2) if (at := crossing(*pair))}
        self.pieces: dict[Edge, list[tuple[int, list[bool]]]] = {}
        faces: dict[Point, tuple[list[bool], list[bool]]] = {at: ([], []) for at in nodes}
        for a, b in {piece for edge in edges for piece in pairwise(sorted(at for at in nodes if is_on(at, edge)))}:
            x, y = (a[0] + b[0]) / 2, (a[1] + b[1]) / 2
            left_and_right = [(x - step * (b[1] - a[1]), y + step * (b[0] - a[0])) for step in (STEP, -STEP)]
            sides = [[operand.encloses(at) for at in left_and_right] for operand in operands]
            # The end of a line is a node, and so never the middle of a piece.
            self.pieces[a, b] = [(operand.locate((x, y), own), own) for operand, own in zip(operands, sides)]
            for known, own in zip(faces[a] + faces[b], sides * 2):
                known += own
        self.nodes = {
            at: [operand.locate(at, own or [operand.encloses(at)]) for operand, own in zip(operands, around)]
            for at, around in faces.items()
        }

    def matrix(self) -> str:
        found = {(one, other): "0" for one, other in self.nodes.values()}
        found |= {(one, other): "1" for (one, _), (other, _) in self.pieces.values()}
        for (_, own), (_, others) in self.pieces.values():
            found |= {(INTERIOR if one else EXTERIOR, INTERIOR if other else EXTERIOR): "2" for one, other in zip(own, others)}
        found[EXTERIOR, EXTERIOR] = "2"
        return "".join(found.get((one, other), "F") for one in range(3) for other in range(3))

    def holds(self, predicate: str) -> bool:
        own, others = (operand.dimension for operand in self.operands)
        patterns = {
            "intersects": "(?!FF.FF)",
            "disjoint": "FF.FF",
            "contains": "T.....FF",
            "containsproperly": "T..FF.FF",
            "covers": "(?!FF.FF)......FF",
            "within": "T.F..F",
            "coveredby": "(?!FF.FF)..F..F",
            "equals": "T.F..FFF",
            "touches": "(?!FF.FF)F",
            "crosses": "T.T" if own < others else "T.....T" if own > others else "0" if own == 1 else "never",
            "overlaps": "never" if own != others else "1.T...T" if own == 1 else "T.T...T",
        }
        return bool(re.match(patterns[predicate].replace("T", "[012]"), self.matrix()))

    def overlay(self, operation: str) -> tuple[float, float]:
        """Returns the area of the result, and the length of its rings and lines."""
        keeps, area, length = OPERATIONS[operation], Fraction(0), 0.0
        for (a, b), ((one, own), (other, others)) in self.pieces.items():
            left, right = map(keeps, own, others)
            area += (left - right) * (a[0] * b[1] - a[1] * b[0]) / 2
            if left != right or (not left and keeps(one != EXTERIOR, other != EXTERIOR)):
                length += math.dist(a, b)
        return float(area), length


@lru_cache(maxsize=10_000)
def arrangement(one: Shape, other: Shape, rule: int = 1) -> Arrangement:
    """`rule` is ST_Relate's number of the rule for the ends of lines."""
    return Arrangement(one, other, rule)
