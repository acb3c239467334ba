"""Decides whether two answers agree."""

import math
import re
from collections.abc import Sequence
from dataclasses import dataclass

from calls import Call
from geometry import from_hex
from servers import CRASH, Answer, Failure, Row, Server

TOLERANCE = 1e-9
HEX = re.compile(r"\b010[1-7]0000[0-9A-F]{10,}\b")
NUMBER = re.compile(r"(-?\d+(?:\.\d+)?(?:e[-+]?\d+)?)")

# These compute coordinates or measures. Their answers agree if only numbers differ, within the tolerance.
ROUNDED = re.compile(
    r"_?st_(3d)?(area|length|perimeter|\w*distance|azimuth|angle|centroid|closestpoint|shortestline|longestline|project|segmentize"
    r"|transform|askml|rotate|affine|scale|transscale|line(interpolate|locate|substring)|addmeasure|interpolatepoint|locatealong"
    r"|chaikin|hexagon|square|tileenvelope|pointonsurface|minimumboundingcircle)|<->|<#>|geo\w+_distance"
)
# These may order and divide their results differently. They agree if they are as valid, and equal in area, length and box.
OVERLAYS = re.compile(
    r"st_(intersection|(sym|symmetric)?difference|(unary|mem)?union|buffer|node|linemerge|polygonize|buildarea|clipbybox2d|makevalid"
    r"|split|subdivide|orientedenvelope|asmvtgeom)\b"
)


def is_close(one: float, other: float, tolerance: float = TOLERANCE) -> bool:
    return math.isclose(one, other, rel_tol=tolerance, abs_tol=tolerance)


def readable(answer: Answer) -> str:
    return HEX.sub(lambda found: str(from_hex(found[0])), answer) if isinstance(answer, str) else str(answer)


def differ_by_rounding(one: Answer, other: Answer, tolerance: float = TOLERANCE) -> bool:
    ours, theirs = NUMBER.split(readable(one)), NUMBER.split(readable(other))
    return ours[::2] == theirs[::2] and all(is_close(float(a), float(b), tolerance) for a, b in zip(ours[1::2], theirs[1::2]))


@dataclass(frozen=True)
class Measures:
    is_valid: bool
    area: float
    length: float
    box: tuple[float, ...]
    srid: int

    def match(self, expected: "Measures", tolerance: float = TOLERANCE) -> bool:
        numbers = zip((self.area, self.length, *self.box), (expected.area, expected.length, *expected.box))
        is_alike = self.srid == expected.srid and len(self.box) == len(expected.box) and self.is_valid >= expected.is_valid
        return is_alike and all(is_close(one, other, tolerance) for one, other in numbers)


def measure(postgis: Server, answers: Sequence[str]) -> list[Measures]:
    """Has PostGIS measure the shapes in each answer. The length of a set's pieces depends on the cuts, and is left out."""
    found = postgis.run(
        """SELECT bool_and(ST_IsValid(g)), sum(ST_Area(g)), sum(ST_Length(g) + ST_Perimeter(g)),
            ARRAY[min(ST_XMin(g)), min(ST_YMin(g)), max(ST_XMax(g)), max(ST_YMax(g))], max(ST_SRID(g))
        FROM unnest(%s::text[]) WITH ORDINALITY given(answer, n)
            LEFT JOIN LATERAL unnest(string_to_array(btrim(answer, '{}'), ',')::geometry[]) g ON true GROUP BY n ORDER BY n""",
        list(answers),
    )
    return [
        Measures(is_valid is not False, area or 0, 0 if answer[0] == "{" else length, () if None in box else tuple(box), srid or 0)
        for answer, (is_valid, area, length, box, srid) in zip(answers, found, strict=True)
    ]


@dataclass
class Difference:
    call: Call
    row: Row
    ours: Answer
    theirs: Answer
    measures: tuple[Measures, Measures] | None = None

    def __str__(self) -> str:
        arguments = (f"[{'; '.join(map(str, item))}]" if isinstance(item, tuple) else str(item) for item in self.row)
        lines = [" | ".join(arguments), f"Sextant: {readable(self.ours)[:600]}", f"PostGIS: {readable(self.theirs)[:600]}"]
        return "\n      ".join(lines + [str(measures) for measures in self.measures or ()])


def is_panic(answer: Answer) -> bool:
    return isinstance(answer, Failure) and (answer == CRASH or bool(re.search("panic|internal error|library failed", answer.message)))


def differences(postgis: Server, call: Call, rows: Sequence[Row], ours: list[Answer], theirs: list[Answer]) -> list[Difference]:
    found = [
        Difference(call, row, one, other)
        for row, one, other in zip(rows, ours, theirs, strict=True)
        if is_panic(one) or not (one == other or (isinstance(one, Failure) and isinstance(other, Failure) and other != CRASH))
    ]
    if ROUNDED.match(call.name):
        return [each for each in found if is_panic(each.ours) or not differ_by_rounding(each.ours, each.theirs)]
    if OVERLAYS.match(call.name):
        both = [each for each in found if isinstance(each.ours, str) and isinstance(each.theirs, str)]
        measured = zip(measure(postgis, [str(each.ours) for each in both]), measure(postgis, [str(each.theirs) for each in both]))
        for each, measures in zip(both, measured):
            each.measures = measures
    return [each for each in found if not (each.measures and each.measures[0].match(each.measures[1]))]
