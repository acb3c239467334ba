"""The tests with which `allowed.py` examines a difference."""

import math
import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import pairwise

import sphere
from compare import HEX, Difference, differ_by_rounding, differences, is_close, measure
from exact import OPERATIONS, arrangement
from geometry import COLLECTION, MULTIPOLYGON, POLYGON, Shape, Vertex, from_hex
from servers import Answer, Argument, Failure, Server


def changed(argument: Argument, change: Callable[[Shape], Shape]) -> Argument:
    if isinstance(argument, tuple):
        return tuple(item and change(item) for item in argument)
    return change(argument) if isinstance(argument, Shape) else argument


def plain(shape: Shape) -> Shape:
    return shape.without_empty_members().flat()


def between(edge: tuple[Vertex, Vertex], share: float) -> Vertex:
    return tuple(a + (b - a) * share for a, b in zip(*edge))


def nearest_on_edge(at: Vertex, edge: tuple[Vertex, Vertex]) -> Vertex:
    """Returns the nearest place in as many dimensions as `at` has, with all coordinates of the edge."""
    start, end = (vertex[: len(at)] for vertex in edge)
    along = sum((p - a) * (b - a) for p, a, b in zip(at, start, end)) / (math.dist(start, end) ** 2 or 1)
    return between(edge, min(max(along, 0), 1))


def distance_to_edge(at: Vertex, edge: tuple[Vertex, Vertex]) -> float:
    return math.dist(at, nearest_on_edge(at, edge))


def distance_of_edges(one: tuple[Vertex, Vertex], other: tuple[Vertex, Vertex]) -> float:
    """Searches along the first edge, where the distance to the second is convex."""
    low, high = 0.0, 1.0
    for _ in range(90):
        left, right = (2 * low + high) / 3, (low + 2 * high) / 3
        is_left_nearer = distance_to_edge(between(one, left), other) < distance_to_edge(between(one, right), other)
        low, high = (low, right) if is_left_nearer else (left, high)
    return distance_to_edge(between(one, low), other)


@dataclass(kw_only=True)
class Case(Difference):
    postgis: Server

    @cached_property
    def shapes(self) -> list[Shape]:
        items = (item for argument in self.row for item in (argument if isinstance(argument, tuple) else (argument,)))
        return [item for item in items if isinstance(item, Shape)]

    @property
    def function(self) -> str:
        return self.call.name.lstrip("_").removeprefix("st_").removesuffix(" aggregate")

    def all_input(self) -> Shape:
        return Shape(COLLECTION, "", 0, members=tuple(replace(plain(shape), srid=0) for shape in self.shapes if not shape.is_empty()))

    def results(self) -> list[Shape]:
        """Returns the shapes in Sextant's answer and then those in PostGIS's."""
        return [from_hex(found) for answer in (self.ours, self.theirs) if isinstance(answer, str) for found in HEX.findall(answer)]

    def we_say(self, pattern: str) -> bool:
        return isinstance(self.ours, Failure) and bool(re.search(pattern, self.ours.message))

    def they_say(self, pattern: str) -> bool:
        return isinstance(self.theirs, Failure) and bool(re.search(pattern, self.theirs.message))

    def both_answer(self) -> bool:
        return isinstance(self.ours, str) and isinstance(self.theirs, str)

    def is_true(self, condition: str, *shapes: Shape) -> bool:
        return self.postgis.ask(condition, ["geometry"] * len(shapes), shapes) == "true"

    def is_within(self, tolerance: float) -> bool:
        if self.measures:
            return self.measures[0].match(self.measures[1], tolerance)
        return differ_by_rounding(self.ours, self.theirs, tolerance)

    def answers_agree_after(self, change: Callable[[Shape], Shape]) -> bool:
        ours, theirs = (HEX.sub(lambda found: change(from_hex(found[0])).hex, str(answer)) for answer in (self.ours, self.theirs))
        return self.both_answer() and not differences(self.postgis, self.call, [self.row], [ours], [theirs])

    def with_input(self, change: Callable[[Shape], Shape]) -> "Case | None":
        """Returns the case with PostGIS's answer for changed arguments, or None if they do not change."""
        row = tuple(changed(argument, change) for argument in self.row)
        if row == self.row:
            return None
        ours: Answer = HEX.sub(lambda found: change(from_hex(found[0])).hex, self.ours) if isinstance(self.ours, str) else self.ours
        return replace(self, row=row, ours=ours, theirs=self.postgis.ask(self.call.expression, self.call.types, row), measures=None)

    def has_invalid_input(self) -> bool:
        shapes = sphere.gnomonic(self.shapes) if "geography" in self.call.types or "spher" in self.function else self.shapes
        return not all(self.is_true("ST_IsValid(a0)", plain(shape)) for shape in shapes)

    def has_hole_beyond_shell(self) -> bool:
        polygons = (part for shape in self.shapes for part in shape.parts() if part.kind == POLYGON and part.chains)
        ranges = ((shell, whole) for part in polygons for shell, whole in zip(zip(*part.chains[0]), zip(*part.vertices())))
        return any(min(whole) < min(shell) or max(shell) < max(whole) for shell, whole in ranges)

    def is_exact_relation(self) -> bool:
        if not isinstance(self.ours, str):
            return False
        exact = arrangement(self.shapes[0], self.shapes[1], int(str(self.row[2])) if self.call.types[-1] == "integer" else 1)
        if self.function != "relate":
            return self.ours == str(exact.holds(self.function)).lower()
        if self.call.types[2:] == ("text",):
            return self.ours == str(bool(re.match(str(self.row[2]).replace("*", ".").replace("T", "[012]"), exact.matrix()))).lower()
        return self.ours == exact.matrix()

    def is_exact_overlay(self) -> bool:
        if not isinstance(self.ours, str) or self.has_grid():
            return False
        is_binary = self.call.types[:2] in (("geometry",) * 2, ("text",) * 2)
        one, other = self.shapes if is_binary else (self.all_input(), Shape(COLLECTION, "", 0))
        area, length = arrangement(one, other).overlay(self.function if self.function in OPERATIONS else "union")
        (ours,) = measure(self.postgis, [self.ours])
        return ours.is_valid and is_close(ours.area, area) and is_close(ours.length, length)

    def is_on_grid(self) -> bool:
        """Tells whether an overlay is valid, on the grid, and within a cell of the exact one in area."""
        if not (isinstance(self.ours, str) and self.has_grid()):
            return False
        size = float(str(self.row[-1]))
        (ours,) = measure(self.postgis, [self.ours])
        is_binary = self.call.types[1] == "geometry"
        one, other = self.shapes if is_binary else (self.all_input(), Shape(COLLECTION, "", 0))
        area, _ = arrangement(one, other).overlay(self.function if is_binary else "union")
        length = sum(math.dist(a[:2], b[:2]) for chain in self.all_input().all_chains() for a, b in pairwise(chain))
        vertices = [at for found in HEX.findall(self.ours) for at in from_hex(found).vertices()]
        is_rounded = self.function == "subdivide" or all(at[0] % size == at[1] % size == 0 for at in vertices)
        return ours.is_valid and is_rounded and abs(ours.area - area) <= size * length

    def is_extreme_pair(self) -> bool:
        """Checks a greatest distance, or the ends of a shortest or longest line, of which there can be several."""
        if not isinstance(self.ours, str) or any(shape.is_empty() for shape in self.shapes):
            return False
        one, other = map(plain, self.shapes)
        greatest = max(math.dist(a, b) for a in one.vertices() for b in other.vertices())
        if self.function == "maxdistance":
            return is_close(float(self.ours), greatest)
        if self.function == "dfullywithin":
            return self.ours == str(greatest <= float(str(self.row[2]))).lower()
        if self.function == "closestpoint":
            condition = "ST_Distance(a2, a0) + abs(ST_Distance(a2, a1) - ST_Distance(a0, a1))"
        else:
            length = greatest if self.function == "longestline" else "ST_Distance(a0, a1)"
            condition = f"ST_Distance(ST_StartPoint(a2), a0) + ST_Distance(ST_EndPoint(a2), a1) + abs(ST_Length(a2) - {length})"
        return self.is_true(f"{condition} < 1e-9", one, other, from_hex(self.ours))

    def is_confirmed_in_space(self) -> bool:
        if not isinstance(self.ours, str) or any(shape.is_empty() for shape in self.shapes):
            return False
        width = 3 if all("Z" in shape.extra for shape in self.shapes) else 2
        ones, others = (
            [(start[:width], end[:width]) for chain in shape.all_chains() for start, end in pairwise((chain[0], *chain))]
            for shape in self.shapes
        )
        least = min(distance_of_edges(one, other) for one in ones for other in others)
        if self.function == "3ddistance":
            return is_close(float(self.ours), least) and (self.theirs is None or least < float(str(self.theirs)))
        return self.ours == "true" and least <= (float(str(self.row[2])) if self.row[2:] else 0) + 1e-12

    def is_measure_of_nearest_place(self) -> bool:
        if not isinstance(self.ours, str) or any(shape.is_empty() for shape in self.shapes):
            return False
        at = next(iter(self.shapes[1].vertices()))[:2]
        places = [nearest_on_edge(at, edge) for chain in self.shapes[0].all_chains() for edge in pairwise(chain)]
        least = min(math.dist(at, place[:2]) for place in places)
        return any(is_close(math.dist(at, place[:2]), least) and is_close(float(self.ours), place[-1]) for place in places)

    def with_merged_polygons(self, shape: Shape) -> Shape:
        polygons = replace(shape, kind=COLLECTION, chains=(), members=tuple(part for part in shape.parts() if part.kind == POLYGON))
        if self.is_true("ST_IsValid(a0)", replace(plain(polygons), kind=MULTIPOLYGON)):
            return shape
        merged = self.postgis.ask("ST_UnaryUnion(a0)", ["geometry"], (plain(polygons),))
        if not isinstance(merged, str):
            return shape
        return replace(plain(polygons), members=(from_hex(merged), *(plain(part) for part in shape.parts() if part.kind < POLYGON)))

    def are_results_within(self, distance: float) -> bool:
        """Tells whether each result is within a distance of the other. That of geographies is in metres."""
        if not self.both_answer():
            return False
        results = [plain(shape) for shape in self.results()]
        if "geography" in self.call.types:
            results, distance = sphere.gnomonic(results), distance / sphere.RADIUS
        condition = "ST_IsEmpty({1}) OR ST_Covers(ST_Buffer(ST_MakeValid({0}), {2}), ST_Buffer({1}, {2} / 1000))"
        return all(self.is_true(condition.format(*pair, distance), *results) for pair in (("a0", "a1"), ("a1", "a0")))

    def has_grid(self) -> bool:
        return self.call.types[-1] == "double precision" and float(str(self.row[-1] or 0)) > 0

    def intersect_on_sphere(self) -> bool:
        return self.is_true("ST_DWithin(a0, a1, 1e-13)", *sphere.gnomonic(self.shapes))

    def is_true_on_sphere(self) -> bool:
        """Checks a predicate or a distance of geographies. The spheroid differs from the sphere by less than 0.6 %."""
        if not isinstance(self.ours, str) or any(shape.is_empty() for shape in self.shapes):
            return False
        if self.function.startswith("cover"):
            outer, inner = sphere.gnomonic(self.shapes)[:: 1 if self.function == "covers" else -1]
            return self.ours == str(self.is_true("ST_Covers(ST_Buffer(a0, 1e-11), ST_Buffer(a1, 1e-12))", outer, inner)).lower()
        angle = 0 if self.intersect_on_sphere() else sphere.angle_between(*self.shapes)
        if self.function in ("intersects", "dwithin"):
            return self.ours == str(angle * sphere.RADIUS <= float(str(self.row[2]) if self.row[2:] else 0)).lower()
        radius = float(str(self.row[2])) if self.call.types[-1] == "double precision" else sphere.RADIUS
        is_spheroid = self.function == "distancespheroid" or (self.function == "distance" and self.row[2:] != ("f",))
        return is_close(float(self.ours), angle * radius, 0.006 if is_spheroid else 1e-7)
