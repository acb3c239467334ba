"""Lists the functions, aggregates, operators and casts of the extension from Sextant's catalog, and draws arguments for them."""

import re
from dataclasses import dataclass
from random import Random

from geometry import LINE, MULTILINE, MULTIPOINT, MULTIPOLYGON, POINT, POLYGON, Shape
from scenes import EXTRAS, EXTREMES, PLANE, Scene
from servers import Argument, Row, Server

# What an argument is drawn from: texts, the preferred kinds of shapes, or the usual values of its type.
Choices = tuple[str, ...] | list[int] | None


@dataclass(frozen=True)
class Call:
    name: str
    types: tuple[str, ...]
    expression: str

    def __str__(self) -> str:
        return f"{self.name}({','.join(self.types)})"


def words(text: str) -> tuple[str, ...]:
    return tuple(text.split())


DECIMALS, SRIDS, FRACTIONS = words("0 1 3 6 9 15 17 -1"), words("0 4326 3857 4269 -1"), words("0 0.1 0.25 0.5 0.5 0.77 1 1.5")
GRID_SIZES, BYTE_ORDERS, PREFIXES = words("-1 -1 0 0.5 1"), words("NDR XDR xdr other"), ("", "gml", "x")
GML_OPTIONS, METRES = words("0 0 1 2 4 16 17 23 32 33"), words("0 10 1000 50000 300000 2000000")
BUFFERS = ("", "quad_segs=3", "endcap=flat", "endcap=square", "join=mitre", "join=bevel", "join=mitre mitre_limit=1.5", "side=left", "x=1")
PATTERNS = words("T******** T*F**F*** FF*FF**** 0******** 1*T***T** ****1**** 212101212 T")
PROJECTIONS = ("+proj=longlat +datum=WGS84", "+proj=utm +zone=33 +datum=WGS84", "+proj=laea +lat_0=52 +lon_0=10 +datum=WGS84")
TARGETS = words("4326 3857 3857 32632 25833 3035 3395 2154 4258 0 987654")
POINTS, LINES, LINEAR, AREAS = [POINT], [LINE], [LINE, MULTILINE], [POLYGON, MULTIPOLYGON]

# The first pattern that matches the start of a signature gives the choices for the first arguments.
ARGUMENTS: dict[str, tuple[Choices, ...]] = {
    r"st_as(e?wkt|text|kml)\(": (None, DECIMALS, PREFIXES),
    r"st_as(binary|ewkb|hexewkb)": (None, BYTE_ORDERS),
    r"st_asgeojson": (None, DECIMALS, words("0 1 2 4 8 9 5")),
    r"st_asgml\(integer": (words("2 3 3 3 4"), None, DECIMALS, GML_OPTIONS, PREFIXES, ("", "name")),
    r"st_asgml": (None, DECIMALS, GML_OPTIONS, PREFIXES, ("", "name")),
    r"st_assvg": (None, words("0 1"), DECIMALS),
    r"st_geohash": (None, words("0 0 1 5 12 20")),
    r"st_asencodedpolyline": ([LINE, MULTIPOINT], words("0 3 5 6")),
    r"st_linefromencodedpolyline": (("_p~iF~ps|U_ulLnnqC_mqNvxq`@", "??_ibE_ibE", "}_ilFjk~uO?gEfE?"), words("0 5 6")),
    r"st_\w+fromgeohash": (words("u4pruydqqvj 9qqj7nmxncgyy4d0dbxqz0 s 0 zzzzzz EZS42 ai"), words("-1 0 1 4 30")),
    r"st_\w+from(text|wkb)|st_setsrid": (None, SRIDS),
    r"st_polygon\(|st_makepolygon": (LINES, None),
    r"st_makeline|_?st_angle\(geometry,geometry\)": ([POINT, LINE, LINE, MULTIPOINT, MULTILINE], [POINT, LINE]),
    r"st_([xyzm]|azimuth|angle|makebox2d|3dmakebox)\(|geometry::point": (POINTS,) * 4,
    r"st_project": (POINTS, METRES),
    r"st_(square|hexagon)\(": (None, None, None, POINTS),
    r"st_(square|hexagon)grid": (words("0 1 1.5 4 -1"),),
    r"st_linefrommultipoint": ([MULTIPOINT],),
    r"st_(numpoints|pointn|endpoint|isring|removepoint|addpoint|linelocatepoint|interpolatepoint)|geometry::path": (LINES, POINTS),
    r"st_setpoint": (LINES, None, POINTS),
    r"st_lineinterpolate": (LINES, FRACTIONS),
    r"st_linesubstring": (LINEAR, FRACTIONS, FRACTIONS),
    r"st_(addmeasure|locatealong|linemerge|node)": (LINEAR,),
    r"st_split": (LINEAR + AREAS, [POINT, MULTIPOINT, LINE, LINE, MULTILINE, POLYGON]),
    r"st_(exteriorring|interiorringn|numinteriorring|dumprings)|geometry::polygon": ([POLYGON],),
    r"st_forcesfs": (None, words("1.1 1.2")),
    r"st_snaptogrid\(geometry,geometry|st_scale\(geometry,geometry": (None, POINTS, POINTS),
    r"st_rotate": (None, None, POINTS),
    r"st_segmentize\(geography": (None, words("0 30000 250000 2000000")),
    r"st_relate\(geometry,geometry,text": (None, None, PATTERNS),
    r"st_relatematch": (words("212101212 FF2FF1212 0FFFFF212 1FFF0FFF2 2"), PATTERNS),
    r"st_dwithin\(geography": (None, None, METRES),
    r"st_distancesphere\(": (None, None, words("1 6371000")),
    r"st_(hausdorff|frechet)distance": (None, None, FRACTIONS),
    r"st_isvalid": (None, words("0 1")),
    r"st_(intersection|difference|symdifference|union)\(geometry,geometry": (None, None, GRID_SIZES),
    r"st_(unary)?union": (None, GRID_SIZES),
    r"st_subdivide": (None, words("4 5 6 8 256"), GRID_SIZES),
    r"st_buffer\(geography,double precision,text": (None, words("0 10 1000 -100"), BUFFERS),
    r"st_buffer\(geography": (None, words("0 10 1000 -100"), words("1 2 8")),
    r"st_buffer\(\w+,double precision,text": (None, None, BUFFERS),
    r"st_buffer": (None, None, words("1 2 8")),
    r"st_minimumboundingcircle": (None, words("1 2 8 48")),
    r"st_makevalid": (AREAS, ("method=linework", "keepcollapsed=true", "method=other", "method")),
    r"st_tileenvelope": (words("0 1 3 10 22 31 -1"), words("0 0 1 5 -1"), words("0 0 1 6"), None, words("0 0 0.125 1 -0.25 -0.6")),
    r"st_asmvtgeom": (None, None, words("4096 4096 256 16 0"), words("0 1 64 256")),
    r"st_transform\(geometry,integer": (None, TARGETS),
    r"st_transform\(geometry,text\)": (None, PROJECTIONS),
    r"st_transform\(geometry,text,text": (None, PROJECTIONS[:1], PROJECTIONS),
    r"st_transform": (None, PROJECTIONS[:1], TARGETS),
    r"postgis_typmod": (words("-1 0 4 7 13 22 1107460 1107486 987400"),),
}
FAMILIES = {
    r"st_transform|st_askml": ("europe",),
    r".*geography|st_geog|st_geohash|st_\w+spher|st_asencodedpolyline": ("globe",),
    r"st_(square|hexagon)grid": ("grid",),
}
USUAL = {
    "double precision": words("0 0.25 0.5 1 1 1.5 2 3.7 10 -1"),
    "integer": words("-2 -1 0 1 1 2 2 3 4 5"),
    "boolean": words("t f"),
    "spheroid": ('SPHEROID["WGS 84",6378137,298.257223563]', 'SPHEROID["Bessel 1841",6377397.155,299.1528128]'),
    "point": ("(1,2)", "(-0.1,1e20)"),
    "path": ("[(0,0),(1,1),(2,0)]", "((0,0),(1,1),(2,0))"),
    "polygon": ("((0,0),(1,1),(2,0))", "((0,0),(1,1),(2,0),(0,0))"),
}
EXTREME = {"double precision": tuple(map(str, EXTREMES)), "integer": words("2147483647 -2147483648 100000000 400 -400 64")}


def box(scene: Scene, is_3d: bool) -> str:
    ends = [scene.vertex(start + scene.random.random() / 2, start + scene.random.random() / 2)[:2] for start in (0, 0.5)]
    corners = zip(*map(sorted, zip(*ends)))
    text = ",".join(f"{x} {y}" + (f" {scene.random.choice((0, 0, 0, 2))}" if is_3d else "") for x, y in corners)
    return f"BOX3D({text})" if is_3d else f"BOX({text})"


class Arguments:
    """Draws rows of arguments for a call."""

    def __init__(self, call: Call, random: Random, is_extreme: bool = False) -> None:
        self.call, self.random, self.is_extreme = call, random, is_extreme
        given = next((choices for pattern, choices in ARGUMENTS.items() if re.match(pattern, str(call))), ())
        self.choices = (*given, *(None for _ in call.types))
        self.families = next((families for pattern, families in FAMILIES.items() if re.match(pattern, str(call))), PLANE)

    def row(self) -> Row:
        is_extreme = self.is_extreme and self.random.random() < 0.7
        scene = Scene(self.random, "extreme" if is_extreme else self.random.choice(self.families))
        if re.match("st_(3d|_?interpolatepoint|locatealong)", self.call.name.lstrip("_")):
            scene.extra, scene.has_flat_polygons = self.random.choice(EXTRAS[-4:]), True
        shapes: list[Shape] = []
        return tuple(self.argument(scene, shapes, name, choices) for name, choices in zip(self.call.types, self.choices))

    def shape(self, scene: Scene, earlier: list[Shape], choices: Choices) -> Shape:
        kind = self.random.choice(choices) if isinstance(choices, list) and self.random.random() < 0.85 else 0
        earlier.append(scene.partner(earlier[0], kind) if earlier else scene.shape(kind))
        return earlier[-1]

    def argument(self, scene: Scene, earlier: list[Shape], name: str, choices: Choices) -> Argument:
        random = self.random
        if random.random() < 0.01:
            return None
        if self.is_extreme and name in EXTREME and random.random() < 0.4:
            return random.choice(EXTREME[name])
        if isinstance(choices, tuple):
            return random.choice(choices)
        if name in USUAL:
            return random.choice(USUAL[name])
        if name in ("box2d", "box3d"):
            return box(scene, name == "box3d")
        if name == "geometry[]":
            choices = LINES if self.call.name in ("st_makepolygon", "st_polygonize") else choices
            return tuple(None if random.random() < 0.03 else self.shape(scene, earlier, choices) for _ in range(random.randrange(5)))
        shape = self.shape(scene, earlier, choices)
        is_parser = re.search("from|tosql|::|^geo", self.call.name)
        if name in ("geometry", "geography") or (name == "text" and not is_parser):
            return shape
        text = shape.geojson() if "geojson" in self.call.name else "\\x" + shape.hex if name == "bytea" else str(shape)
        # Some inputs are cut short, for the parsers' errors.
        return text[: random.randrange(2, len(text), 2)] if name in ("text", "bytea") and random.random() < 0.03 else text


def functions(server: Server) -> list[Call]:
    """Returns a call with all arguments for each function, and one without those that have defaults."""
    found = []
    for name, listed, defaults, is_aggregate, returns_set in server.run("""
            SELECT proname::text, oidvectortypes(proargtypes), pronargdefaults, prokind = 'a', proretset
            FROM pg_proc WHERE pronamespace = 'public'::regnamespace ORDER BY 1, 2"""):
        types = tuple(filter(None, listed.split(", ")))
        for count in sorted({len(types), len(types) - defaults}):
            names = [f"a{n}" for n in range(count)]
            if is_aggregate:
                expression = f"(SELECT {name}({', '.join(['item', *names[1:]])}) FROM unnest(a0) item)"
                found.append(Call(f"{name} aggregate", (f"{types[0]}[]", *types[1:]), expression))
            else:
                call = f"{name}({', '.join(names)})"
                found.append(Call(name, types[:count], f"ARRAY(SELECT {call}::text)" if returns_set else call))
    return found


def operators(server: Server) -> list[Call]:
    found = server.run("""SELECT oprname::text, format_type(oprleft, NULL), format_type(oprright, NULL)
        FROM pg_operator WHERE oprnamespace = 'public'::regnamespace ORDER BY 1, 2, 3""")
    return [Call(name, (left, right), f"a0 {name} a1") for name, left, right in found]


def casts(server: Server) -> list[Call]:
    found = server.run("""SELECT DISTINCT format_type(castsource, NULL), format_type(casttarget, NULL)
        FROM pg_cast JOIN pg_type t ON t.oid IN (castsource, casttarget) WHERE typnamespace = 'public'::regnamespace ORDER BY 1, 2""")
    modified = ("geometry(Point)", "geometry(MultiPolygon,4326)", "geometry(GeometryZ)", "geometry(LineStringM,3857)")
    found += [("geometry", target) for target in modified] + [("geography", "geography(Polygon)"), ("text", "geography")]
    return [Call(f"{source}::{target}", (source,), f"a0::{target}") for source, target in found]


def all_calls(server: Server) -> list[Call]:
    return functions(server) + operators(server) + casts(server)
