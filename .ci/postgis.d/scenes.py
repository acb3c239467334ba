"""Generates shapes. Those of one scene lie near each other, so that they often touch and cross."""

import math
from dataclasses import replace
from random import Random

from geometry import (
    COLLECTION,
    KINDS,
    LINE,
    MULTIPOLYGON,
    POINT,
    POLYGON,
    Chain,
    Shape,
    Vertex,
)

PLANE = ("grid", "grid", "grid", "floats", "floats", "globe")
EXTREMES = (math.nan, math.inf, -math.inf, 1.7e308, -1.7e308, 1e154, -1e100, 1e39, 1e19, 3e9, 1e-200, 5e-324, -0.0)
EXTRAS = ("",) * 7 + ("Z", "M", "ZM")


class Scene:
    """The families are `grid` (small integers), `floats`, `globe` (longitude and latitude, often near a pole or the date line),
    `europe` (where many projections are defined) and `extreme` (not finite, huge or malformed)."""

    def __init__(self, random: Random, family: str) -> None:
        self.random, self.family, self.extra = random, family, random.choice(EXTRAS)
        self.srid = 4326 if family in ("globe", "europe") else random.choice((0, 0, 3857, 4326))
        self.is_integral = family in ("grid", "extreme") or (family == "globe" and random.random() < 0.3)
        self.has_flat_polygons = False
        self.left, self.bottom, self.size = 0.0, 0.0, float(random.choice((3, 4, 6, 10)))
        if family == "floats":
            self.size = random.choice((0.01, 1, 10, 10, 1000))
            self.left, self.bottom = (self.size * random.choice((0, -0.5, 3, -100)) for _ in "xy")
        elif family == "europe":
            self.left, self.bottom, self.size = random.uniform(8, 14), random.uniform(45, 55), random.choice((0.01, 2))
        elif family == "globe":
            self.size = self.size if self.is_integral else random.choice((0.01, 1, 10, 40))
            self.left = random.choice((180 - self.size // 2, 180 - self.size / 2, -2, random.randrange(-180, 140)))
            self.bottom = random.choice((90 - self.size, -90, -2, random.randrange(-80, 40), random.randrange(-80, 40)))

    def vertex(self, across: float, up: float) -> Vertex:
        """Returns the vertex at these fractions of the scene's width and height."""
        random = self.random
        x, y = self.left + across * self.size, self.bottom + up * self.size
        if self.is_integral:
            x, y = float(round(x)), float(round(y))
        if self.family == "globe" and x > 180:
            x -= 360
        vertex = (x, y, *(float(random.randrange(5)) if self.is_integral else random.uniform(-5, 5) for _ in self.extra))
        if self.family == "extreme":
            return tuple(random.choice(EXTREMES) if random.random() < 0.08 else number for number in vertex)
        return vertex

    def scattered(self, count: int) -> Chain:
        return tuple(self.vertex(self.random.random(), self.random.random()) for _ in range(count))

    def ring(self, x: float, y: float, radius: float) -> Chain:
        """Returns a rectangle, or a ring whose vertices go once around a centre."""
        random = self.random
        if random.random() < 0.25:
            wide, high = (radius * random.uniform(0.5, 1) for _ in "xy")
            offsets = [(-wide, -high), (wide, -high), (wide, high), (-wide, high)]
        else:
            count, turn = random.randint(3, 9), random.random()
            polar = [(radius * random.uniform(0.6, 1), math.tau * (turn + (n + random.random() * 0.6) / count)) for n in range(count)]
            offsets = [(reach * math.cos(angle), reach * math.sin(angle)) for reach, angle in polar]
        vertices = [self.vertex(x + dx, y + dy) for dx, dy in offsets[:: random.choice((1, -1))]]
        return (*vertices, vertices[0])

    def polygon(self, left: float, width: float) -> tuple[Chain, ...]:
        """Returns the rings of a polygon within a vertical strip of the scene."""
        random = self.random
        if random.random() < 0.06:
            tangle = self.scattered(random.randint(3, 6))
            return ((*tangle, tangle[0]),)
        radius = width * random.uniform(0.25, 0.5)
        x, y = random.uniform(left + radius, left + width - radius), random.uniform(radius, 1 - radius)
        has_hole = random.random() < 0.3 and (radius * self.size > 2.5 or not self.is_integral)
        return (self.ring(x, y, radius), self.ring(x, y, radius * 0.35)) if has_hole else (self.ring(x, y, radius),)

    def shape(self, kind: int = 0, depth: int = 0, left: float = 0, width: float = 1) -> Shape:
        random = self.random
        kind = kind or random.choice((*KINDS, POINT, LINE, POLYGON, POLYGON))
        empty = Shape(kind, self.extra, self.srid)
        if random.random() < 0.025 or depth > 2:
            return empty
        if kind > POLYGON:
            count = random.randint(1, 2 if kind == MULTIPOLYGON and self.is_integral else 3)
            members = (self.shape(0 if kind == COLLECTION else kind - 3, depth + 1, n / count, 1 / count) for n in range(count))
            return replace(empty, members=tuple(members))
        chains = self.polygon(left, width) if kind == POLYGON else (self.scattered(1 if kind == POINT else random.randint(2, 6)),)
        if kind == POLYGON and self.has_flat_polygons and "Z" in self.extra:
            across, up, height = (random.randint(-1, 1) for _ in "xyz")
            chains = tuple(
                tuple((x, y, across * (x - self.left) + up * (y - self.bottom) + height, *rest) for x, y, _, *rest in ring)
                for ring in chains
            )
        if kind == LINE and random.random() < 0.12:
            chains = self.polygon(0, 1)[:1]
        if self.family == "extreme" and kind != POINT and random.random() < 0.1:
            chains = tuple(chain[: random.randint(0, len(chain))] for chain in chains)
        return replace(empty, chains=chains)

    def partner(self, first: Shape, kind: int = 0) -> Shape:
        """Returns a second shape: sometimes the first, a part of it, or one with other dimensions or another SRID."""
        chance = self.random.random()
        if chance < 0.04 and not kind:
            return self.random.choice(list(first.parts()))
        if chance < 0.08 and kind <= POINT and first.vertices():
            return Shape(POINT, first.extra, first.srid, ((self.random.choice(first.vertices()),),))
        if chance > 0.96:
            self.extra = self.random.choice(EXTRAS)
        return replace(self.shape(kind), srid=4269) if 0.5 < chance < 0.505 else self.shape(kind)
