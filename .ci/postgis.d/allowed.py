"""The differences from PostGIS 3.3 that are allowed, each with its reason."""

import math
import re
from collections.abc import Callable
from dataclasses import dataclass, replace
from itertools import pairwise, product

import sphere
from calls import Call
from compare import NUMBER, Difference, differences, is_close, is_panic, measure
from evidence import Case, distance_to_edge, plain
from geometry import COLLECTION, LINE, MULTILINE, POINT, POLYGON, Shape
from servers import CRASH, Answer, Row, Server

PREDICATES = r"_?st_(intersects|disjoint|contains|containsproperly|within|covers|coveredby|equals|touches|crosses|overlaps|relate)"
OVERLAYS = r"st_(intersection|(sym|symmetric)?difference|(unary|mem)?union)"
SIDE = "(ST_{0}Max(a1) - ST_{0}Min(a1))"
GAP = "ST_Distance(ST_LineInterpolatePoint(a0, {}), a1)"
VALID_IN_PROJECTION = "ST_IsValid(ST_CollectionExtract(ST_Transform(a0, _ST_BestSRID(a0::geography)), 3))"
PLANAR = r"( aggregate)?\((geometry|text)"
NEED_VALID_INPUT = (
    rf"{PREDICATES}|{OVERLAYS}|<->|geo\w+_distance|_?st_(buffer|3ddwithin|3dinter|\w*distance|dwithin|dfully|closest|shortest|longest"
    r"|convexhull|clipbybox|subdivide|split|asmvtgeom|pointonsurface|simplifypreserve|orientedenv|buildarea|polygonize|minimumb"
    r"|normalize|segmentize|lineinterpolate|centroid)"
)
CRASH_ON_EMPTY_MEMBERS = (
    r"st_(assvg|asgml|removerepeatedpoints|node|(mem)?union( |\(geometry[^,])|unaryunion|hausdorff|issimple"
    r"|(centroid|covers|coveredby)\(geography)"
)


@dataclass(frozen=True)
class Rule:
    signatures: str
    reason: str
    applies: Callable[[Case], object]


def crashes_postgis(call: Call, row: Row) -> bool:
    """Tells the calls that end PostGIS's backend. They run only on Sextant."""
    if re.match(r"st_asgml\(.*geography.*text", str(call)) and row[-1]:
        return True
    has_empty_member = any(item.has_empty_member() if isinstance(item, Shape) else "EMPTY" in str(item) for item in row)
    return has_empty_member and bool(re.match(CRASH_ON_EMPTY_MEMBERS, str(call)))


def is_resolved_by(case: Case, change: Callable[[Shape], Shape]) -> bool:
    """Tells whether PostGIS gives Sextant's answer for simpler input, or one whose difference is allowed."""
    other = case.with_input(change)
    if other is None:
        return False
    return all(reason_for(rest, case.postgis) for rest in differences(case.postgis, case.call, [other.row], [other.ours], [other.theirs]))


def arc_error(case: Case) -> float:
    """Returns how far two buffers can be apart that replace arcs with chords. GEOS also simplifies its input by 1 % of the radius."""
    given = re.fullmatch(r"(?:quad_segs=)?(\d+)", str(case.row[-1])) if case.row[2:] else None
    return abs(float(str(case.row[1]))) * (1.02 - math.cos(math.pi * 3 / 8 / int(given[1] if given else 8))) + 1e-9


def has_only_2d(case: Case) -> bool:
    return any("Z" not in shape.extra for shape in case.shapes)


def numbers(answer: Answer) -> list[float]:
    return [float(number) for number in NUMBER.findall(str(answer).removeprefix("BOX3D"))]


def is_noded(case: Case) -> bool:
    chains = [chain for chain in case.all_input().all_chains() if len(chain) > 1]
    lines = tuple(Shape(LINE, "", 0, (chain,)) for chain in chains)
    return case.is_true("ST_IsSimple(a0)", Shape(MULTILINE, "", 0, members=lines))


def is_whole_subdivision(case: Case) -> bool:
    if not isinstance(case.ours, str) or case.has_grid():
        return False
    ours, whole = measure(case.postgis, [case.ours, "{" + plain(case.shapes[0]).hex + "}"])
    return ours.match(whole)


def is_large_at_date_line(case: Case) -> bool:
    longitudes, latitudes = ([at[axis] for at in case.all_input().vertices()] for axis in (0, 1))
    width = max(x % 360 for x in longitudes) - min(x % 360 for x in longitudes)
    return max(longitudes) - min(longitudes) > 180 and max(width, max(latitudes) - min(latitudes)) > 15


def has_overlapping_bands(case: Case) -> bool:
    """Tells whether a vertex is within twice the radius of a segment that it does not end."""
    shape, radius = case.all_input(), abs(float(str(case.row[1])))
    if "geography" in case.call.types:
        (shape,), radius = sphere.gnomonic([shape]), radius / sphere.RADIUS
    edges = [edge for chain in shape.all_chains() for edge in pairwise(chain)]
    is_near = any(distance_to_edge(at, edge) < 2 * radius for at in shape.vertices() for edge in edges if at not in edge)
    return case.both_answer() and bool(re.match("side|join|endcap", str(case.row[2]))) and (is_near or not is_noded(case))


def turns_back(case: Case) -> bool:
    """Tells whether Sextant's lines in a tile include PostGIS's, and the unclipped ones run twice over a stretch."""
    results, lines = [plain(shape) for shape in case.results()], case.all_input()
    is_included = len(results) == 1 or case.is_true("ST_Covers(ST_Buffer(a0, 1.5), a1)", *results)
    if not (isinstance(case.ours, str) and is_included) or lines.has(POLYGON):
        return False
    snapped = f"ST_SnapToGrid(ST_Scale(ST_Translate(a0, -ST_XMin(a1), -ST_YMin(a1)), a2 / {SIDE.format('X')}, a2 / {SIDE.format('Y')}), 1)"
    condition = f"(SELECT ST_Length(g) > ST_Length(ST_UnaryUnion(g)) + 1e-6 FROM {snapped} g)"
    return case.postgis.ask(condition, case.call.types[:3], (lines, case.row[1], case.row[2] or "4096")) == "true"


def with_open_lines(shape: Shape) -> Shape:
    if shape.kind == LINE and shape.chains and shape.chains[0][0][:2] == shape.chains[0][-1][:2] and len(shape.chains[0]) > 2:
        return replace(
            shape, kind=MULTILINE, chains=(), members=tuple(replace(shape, chains=(edge,)) for edge in pairwise(shape.chains[0]))
        )
    members = tuple(map(with_open_lines, shape.members))
    return shape if members == shape.members else replace(shape, kind=COLLECTION, members=members)


def is_least_of_parts(case: Case) -> bool:
    ones, others = ([part for part in shape.parts() if part.chains] for shape in case.shapes) if len(case.shapes) == 2 else ([], [])
    answers = [case.postgis.ask(case.call.expression, case.call.types, (*pair, *case.row[2:])) for pair in product(ones, others)]
    if case.function != "3ddistance":
        return case.ours == "true" and "true" in answers
    distances = [float(answer) for answer in answers if isinstance(answer, str)]
    return bool(distances) and isinstance(case.ours, str) and is_close(float(case.ours), min(distances))


def is_hit(case: Case) -> bool:
    return case.ours in ("0", "true") and case.is_true("ST_3DDistance(ST_Translate(a0, 0, 0, 1e-7), a1) < 2e-7", *case.shapes)


def runs_twice(case: Case) -> bool:
    return case.is_true("ST_Length(a0) > ST_Length(ST_UnaryUnion(a0)) + 1e-9", plain(case.shapes[0]))


def has_area_of_intersection(case: Case) -> bool:
    area = case.postgis.ask("ST_Area(ST_Intersection(ST_SetSRID(a0, 0), a1::geometry))", case.call.types, case.row)
    return case.measures is not None and isinstance(area, str) and float(area) > 0 and is_close(case.measures[0].area, float(area))


def is_integral(case: Case) -> bool:
    return all(at[0].is_integer() for shape in case.shapes for at in shape.vertices())


RULES = [
    Rule("", "PostGIS crashes", lambda case: case.theirs == CRASH),
    Rule(
        "",
        "the results differ only in empty members",
        lambda case: case.answers_agree_after(Shape.without_empty_members),
    ),
    Rule(
        "",
        "PostGIS mishandles empty members, and agrees without them",
        lambda case: is_resolved_by(case, Shape.without_empty_members),
    ),
    Rule(
        "",
        "PostGIS fails to assemble its own result with Z or M, and agrees without them",
        lambda case: case.they_say("mixed dimension|Dimensions mismatch") and is_resolved_by(case, Shape.flat),
    ),
    Rule(
        NEED_VALID_INPUT,
        "the result for an invalid shape is not defined",
        Case.has_invalid_input,
    ),
    Rule(PREDICATES + PLANAR, "rational arithmetic confirms Sextant's relation", Case.is_exact_relation),
    Rule(OVERLAYS + PLANAR, "rational arithmetic confirms the area and length of Sextant's overlay", Case.is_exact_overlay),
    Rule(
        r"(st_(intersects|covers|coveredby|dwithin|distance)|<->|geography_distance_knn)\(geography|st_distancespher",
        "plain spherical geometry confirms Sextant's predicate or distance",
        Case.is_true_on_sphere,
    ),
    Rule(
        r"st_area\(geography,boolean",
        "PostGIS loses digits in areas on the sphere, and a sum of triangles confirms Sextant's",
        lambda case: case.row[1] == "f" and math.isclose(float(str(case.ours)), sphere.area(case.shapes[0]), abs_tol=0.1),
    ),
    Rule(
        r"(geometry::)?box|geometry_|[&<>|~@#=]+\(|st_(envelope|expand|(3d)?extent|boundingdiagonal|combinebbox|tileenvelope|\w+grid)",
        "PostGIS's box of a polygon leaves out the holes, even where they pass the shell",
        Case.has_hole_beyond_shell,
    ),
    Rule(
        r"[<>]=?\(|geo\w+_cmp",
        "unequal shapes sort along another space-filling curve",
        lambda case: case.both_answer() and case.shapes[0] != case.shapes[1] and "0" not in (case.ours, case.theirs),
    ),
    Rule(r"<>\(", "PostGIS 3.3 lacks the operator", lambda case: case.they_say("not unique")),
    Rule(r"geometry\(box3d|box3d::geometry", "polyhedral surfaces are left out", lambda case: case.we_say("polyhedral")),
    Rule(
        r"st_(addpoint|setpoint|scale|snaptogrid|linelocatepoint|interpolatepoint)\(",
        "PostGIS reads uninitialised memory for an empty point",
        lambda case: any(shape.kind == POINT and shape.is_empty() for shape in case.shapes[1:]),
    ),
    Rule(
        r"st_(linelocatepoint|boundingdiagonal|split|buffer|distancespher|locatealong|curvetoline|snaptogrid|intersection\(geog)",
        "for an empty shape, PostGIS skips checks, or returns NULL or a place at the origin",
        lambda case: any(shape.is_empty() for shape in case.shapes),
    ),
    Rule(r"st_(polygon|rotate)\(", "an argument is NULL, and PostGIS first checks another", lambda case: None in case.row),
    Rule(
        rf"{PREDICATES}|st_(hausdorff|frechet|dwithin|(mem)?union)",
        "PostGIS overlooks mixed SRIDs",
        lambda case: case.we_say("mixed SRID") and len({shape.srid for shape in case.shapes}) > 1,
    ),
    Rule(
        r"st_geogfromwkb|geography\(bytea|bytea::geography",
        "PostGIS reads past the end of truncated WKB",
        lambda case: case.we_say("expected size"),
    ),
    Rule(
        r"st_setsrid\(geography",
        "a geography always has a system of longitude and latitude, so that a dump of it can be restored",
        lambda case: case.row[1] in ("0", "-1", "3857"),
    ),
    Rule(
        r"st_asgeojson|jsonb?\(|geometry::json",
        "PostGIS writes invalid JSON for an empty point in a multipoint",
        lambda case: re.search(r",]|\[,|,,", str(case.theirs)) or case.they_say("type json"),
    ),
    Rule(
        r"st_3dextent|st_combinebbox\(box3d",
        "PostGIS reads uninitialised memory for the Z of a shape without one",
        lambda case: has_only_2d(case) and all(numbers(case.ours)[axis::3] == numbers(case.theirs)[axis::3] for axis in (0, 1)),
    ),
    Rule(r"st_combinebbox", "PostGIS rounds the box to single precision", lambda case: case.is_within(2e-7)),
    Rule(
        r"st_memcollect",
        "PostGIS nests a collection for each row, and Sextant returns that of ST_Collect",
        lambda case: case.both_answer() and case.results()[0].vertices() == case.results()[1].vertices(),
    ),
    Rule(
        r"st_(chaikinsmoothing|simplify)\(",
        "PostGIS loses M when it smooths, and keeps another Z or M of a repeated vertex",
        lambda case: case.answers_agree_after(plain),
    ),
    Rule(
        r"st_simplifyvw",
        "another of several vertices with equal areas is removed",
        lambda case: is_integral(case) and case.both_answer(),
    ),
    Rule(
        r"_?st_(maxdistance|dfullywithin|closestpoint|shortestline|longestline)",
        "several pairs are equally far, or PostGIS finds none for a line that starts in a polygon; Sextant's pair is right",
        Case.is_extreme_pair,
    ),
    Rule(
        r"st_isvalidreason",
        "another of several defects is named",
        lambda case: case.both_answer() and "Valid Geometry" not in (case.ours, case.theirs),
    ),
    Rule(
        OVERLAYS + PLANAR + "|st_subdivide",
        "PostGIS ignores the grid, fails on it or snaps otherwise; Sextant's overlay is valid, on the grid and near the exact one",
        Case.is_on_grid,
    ),
    Rule(r"st_subdivide", "PostGIS loses parts, and Sextant's pieces have the area and box of the input", is_whole_subdivision),
    Rule(r"st_(polygonize|buildarea)", "the result for lines that cross is not defined", lambda case: not is_noded(case)),
    Rule(
        r"st_(linemerge|node)",
        "PostGIS refuses or skips the lines in nested collections",
        lambda case: case.shapes[0].kind == COLLECTION and isinstance(case.ours, str),
    ),
    Rule(r"st_clipbybox2d", "PostGIS returns NULL for a box without area", lambda case: case.theirs is None),
    Rule(
        r"st_(clipbybox2d|buffer)",
        "the polygons of a collection overlap, and PostGIS agrees for their union",
        lambda case: is_resolved_by(case, case.with_merged_polygons),
    ),
    Rule(
        r"st_buffer",
        "GEOS leaves a false hole in the buffer of a closed line, and agrees for its segments",
        lambda case: float(str(case.row[1] or 0)) > 0 and is_resolved_by(case, with_open_lines),
    ),
    Rule(
        r"st_linesubstring",
        "PostGIS drops a vertical last segment of a member",
        lambda case: case.both_answer() and case.is_true("ST_HausdorffDistance(a0, a1) < 1e-9", *case.results()),
    ),
    Rule(
        r"_?st_3d(distance|dwithin|intersects)",
        "PostGIS misses two edges that are as near as Sextant says",
        Case.is_confirmed_in_space,
    ),
    Rule(
        r"&&\(geography|geography_overlaps",
        "the boxes on the sphere are not equally tight, and Sextant's overlap if the shapes intersect",
        lambda case: case.both_answer() and (case.ours == "true") == case.intersect_on_sphere(),
    ),
    Rule(r"st_(buffer|intersection)\(geography", "PostGIS tears large shapes apart at the date line", is_large_at_date_line),
    Rule(
        r"st_buffer\(\w+,double precision,text",
        "a buffer on one side, or with corners, is not defined where the bands of segments overlap beyond their joins",
        has_overlapping_bands,
    ),
    Rule(r"st_asmvtgeom", "crossings are rounded to a neighbouring cell", lambda case: case.are_results_within(1.5)),
    Rule(r"st_asmvtgeom", "PostGIS drops the stretches on which a line turns back", turns_back),
    Rule(
        r"_?st_3d(distance|dwithin|intersects)",
        "PostGIS misses the nearest member of a collection, and agrees for the members alone",
        is_least_of_parts,
    ),
    Rule(
        r"st_(simplify|split)\(",
        "PostGIS drops or doubles the stretches on which a line turns back",
        lambda case: case.both_answer() and (case.function == "split" or case.row[1] == "0") and runs_twice(case),
    ),
    Rule(
        r"st_linelocatepoint",
        "two places on the line are equally near",
        lambda case: case.both_answer() and case.is_true(f"abs({GAP.format(case.ours)} - {GAP.format(case.theirs)}) < 1e-9", *case.shapes),
    ),
    Rule(r"st_interpolatepoint", "two places on the line are equally near", Case.is_measure_of_nearest_place),
    Rule(
        r"st_linesubstring",
        "PostGIS's sum of lengths misses the end of a multiline",
        lambda case: case.both_answer() and case.row[1] == "1" and case.results()[1].is_empty(),
    ),
    Rule(
        r"st_locatealong",
        "PostGIS reads uninitialised memory for a point with an offset",
        lambda case: case.shapes[0].has(POINT) and case.row[2:] not in ((), ("0",)),
    ),
    Rule(
        r"st_segmentize\(geography",
        "PostGIS checks the length only if there is a segment",
        lambda case: case.row[1] == "0" and all(len(chain) == 1 for chain in case.shapes[0].all_chains()),
    ),
    Rule(r"st_clipbybox2d", "GEOS's clipping loses area, and its intersection has Sextant's", has_area_of_intersection),
    Rule(
        r"st_buffer\(geography",
        "the polygons are invalid or overlap in the projection",
        lambda case: case.both_answer() and not case.is_true(VALID_IN_PROJECTION, plain(case.shapes[0])),
    ),
    Rule(
        r"st_(normalize|simplifypreservetopology)",
        "lines that cross have no direction as a ring, and no topology to preserve",
        lambda case: case.both_answer() and not is_noded(case),
    ),
    Rule(r"_?st_3d(distance|dwithin|intersects)", "PostGIS misses a point in a polygon's plane, and finds it once it is raised", is_hit),
    Rule(r"st_orientedenvelope", "GEOS loses digits far from the origin", lambda case: case.is_within(1e-6)),
    Rule(
        r"st_buffer",
        "the buffers differ by no more than their chords do from arcs",
        lambda case: case.both_answer() and case.are_results_within(arc_error(case) + 0.01 * ("geography" in case.call.types)),
    ),
    Rule(
        r"st_intersection\(geography",
        "the inverse projections differ by less than a centimetre",
        lambda case: case.are_results_within(0.01),
    ),
    Rule(
        r"st_(buffer|intersection)\(geography",
        "on whole degrees, rounding decides the projection's zone and whether shapes touch in it",
        lambda case: case.both_answer() and is_integral(case),
    ),
    Rule(
        r"st_intersection\(geography",
        "GEOS loses parts in overlays of collections, as rational arithmetic shows for geometry",
        lambda case: isinstance(case.ours, str) and any(shape.kind == COLLECTION for shape in case.shapes),
    ),
    Rule(
        r"st_area\(geography",
        "the areas differ by less than the 0.1 square metres to which the geodesic formulas are accurate",
        lambda case: case.both_answer() and abs(float(str(case.ours)) - float(str(case.theirs))) < 0.1,
    ),
    Rule(
        r"st_centroid\(geography",
        "PostGIS loses digits in the areas of triangles, most of all in tiny ones",
        lambda case: case.both_answer() and (case.are_results_within(1) or 0 < sphere.area(case.shapes[0]) < 1e6),
    ),
]


def reason_for(difference: Difference, postgis: Server) -> str | None:
    if is_panic(difference.ours):
        return None
    case = Case(**vars(difference), postgis=postgis)
    return next((rule.reason for rule in RULES if re.match(rule.signatures, str(case.call)) and rule.applies(case)), None)
