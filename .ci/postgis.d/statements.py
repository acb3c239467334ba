"""The checks that need whole statements: functions of rows and of tables, and indexes."""

from collections.abc import Iterator
from random import Random

from geometry import COLLECTION, Shape
from scenes import Scene
from servers import Failure, Server

FEATURES = """(SELECT id, a0 AS geom, id % 3 = 0 AS flag, (id % 7 - 3)::int2 AS small, id * -3000000000 AS large, id / 4::float4 AS single,
    id / 7::float8 AS double, nullif('n"' || id % 5, 'n"0') AS name, (id / 8.0)::numeric(8, 3) AS exact, 'v'::varchar AS short,
    date '2020-01-01' + id AS day, ARRAY[id, 1] AS list,
    jsonb_build_object('k' || id % 3, id - 5, 'half', id / 2.0, 'yes', true, 'name', 'x', 'none', NULL, 'inner', '[1]'::jsonb) AS more
    FROM features ORDER BY id) f"""
COLUMNS = "SELECT * FROM geometry_columns WHERE f_table_name = 'managed' ORDER BY f_geometry_column"

# Both servers run these in order, and must give the same rows, or both an error.
STATEMENTS = [
    *(
        f"SELECT ST_AsMVT(f{rest}) FROM {FEATURES} GROUP BY id / 10 ORDER BY id / 10"
        for rest in ("", ", 'layer'", ", 'layer', 256", ", NULL, NULL, 'geom'", ", 'l', 4096, 'geom', 'id'", ", 'l', 4096, NULL, 'small'")
    ),
    *(f"SELECT ST_AsMVT(f, 'l', {rest}) FROM {FEATURES}" for rest in ("0", "1, 'name'", "1, 'geom', 'name'", "1, 'geom', 'absent'")),
    f"SELECT ST_AsMVT(f) FROM {FEATURES} WHERE id < 0",
    "SELECT ST_AsMVT(f) FROM (SELECT NULL::geometry, 1 AS n) f",
    "SELECT ST_AsMVT(1)",
    *(f"SELECT ST_AsGeoJSON(f.*{rest}) FROM {FEATURES}" for rest in ("", ", 'geom'", ", 'geom', 2, true", ", 'absent'")),
    "SELECT ST_AsGeoJSON(f.*) FROM (SELECT NULL::geometry AS g, 1 AS n, 'POINT(1 2)'::geometry AS other) f",
    "SELECT ST_AsGeoJSON(f.*) FROM (SELECT 'SRID=3857;POINT(1.123456789012 2)'::geometry AS g) f",
    "SELECT ST_AsGeoJSON(f.*) FROM (SELECT 'POINT(1 2)'::geography AS g) f",
    "SELECT ST_AsGeoJSON(f.*) FROM (SELECT 1 AS n) f",
    *(
        f"SELECT ST_SwapOrdinates({shape}, '{names}') FROM features ORDER BY id"
        for shape in ("ST_Force4D(a0, 7, 8)", "ST_Force2D(a0)")
        for names in ("xy", "xz", "zm", "MY", "xx", "xq", "x")
    ),
    "SELECT to_json(f)::text, to_jsonb(f)::text FROM (SELECT a0 FROM features ORDER BY id) f",
    "SELECT count(DISTINCT a0), count(DISTINCT ST_Envelope(a0)) FROM features",
    "SELECT postgis_version(), postgis_lib_version(), postgis_geos_version(), left(postgis_proj_version(), 5)",
    "SELECT left(postgis_full_version(), 14), left(postgis_scripts_installed(), 5), left(postgis_scripts_released(), 5)",
    "DROP TABLE IF EXISTS managed; CREATE TABLE managed (id int)",
    "SELECT AddGeometryColumn('managed', 'a', 4326, 'POINT', 2)",
    "SELECT AddGeometryColumn('public', 'managed', 'b', 3857, 'LINESTRING', 3, false)",
    "SELECT AddGeometryColumn('', 'public', 'managed', 'c', 0, 'POLYGONM', 3)",
    "SELECT AddGeometryColumn('managed', 'd', 4326, 'OTHER', 2)",
    COLUMNS,
    "INSERT INTO managed (a) VALUES ('POINT(1 2)'), ('POINT(3 5)'); ANALYZE managed",
    *(
        f"SELECT ST_AsText(ST_SnapToGrid(ST_EstimatedExtent({given}), 1))"
        for given in ("'managed', 'a'", "'public', 'managed', 'a'", "'public', 'managed', 'a', true")
    ),
    "SELECT UpdateGeometrySRID('managed', 'a', 4269), UpdateGeometrySRID('public', 'managed', 'b', 4326)",
    "SELECT UpdateGeometrySRID('', 'public', 'managed', 'c', 3857)",
    "SELECT Find_SRID('public', 'managed', 'a'), Find_SRID('', 'managed', 'b')",
    "SELECT Find_SRID('public', 'managed', 'absent')",
    COLUMNS,
    "SELECT DropGeometryColumn('managed', 'a'), DropGeometryColumn('public', 'managed', 'b')",
    "SELECT DropGeometryColumn('', 'public', 'managed', 'c')",
    COLUMNS,
    "SELECT DropGeometryTable('managed'), DropGeometryTable('public', 'managed'), DropGeometryTable('', 'public', 'managed')",
]


def compare_statements(sextant: Server, postgis: Server, random: Random) -> Iterator[str]:
    shapes = (Scene(random, "grid").shape() for _ in range(400))
    rows = [(shape,) for shape in shapes if shape.kind != COLLECTION and not shape.has_empty_member() and not shape.is_empty()]
    for server in (sextant, postgis):
        server.load("features", ["geometry"], rows)
    for statement in STATEMENTS:
        ours, theirs = sextant.attempt(statement), postgis.attempt(statement)
        if isinstance(ours, Failure) and isinstance(theirs, Failure) or ours == theirs:
            continue
        pairs = [(ours, theirs)] if isinstance(ours, Failure) or isinstance(theirs, Failure) else list(zip(ours, theirs))
        one, other = next((pair for pair in pairs if pair[0] != pair[1]), (ours, theirs))
        yield f"{' '.join(statement.split()).replace(' '.join(FEATURES.split()), 'f')}\n  Sextant: {one!s:.900}\n  PostGIS: {other!s:.900}"


def both_ways(*conditions: str) -> list[str]:
    return [condition.format(*sides) for condition in conditions for sides in (("t.a0", "p.a0"), ("p.a0", "t.a0"))]


PREDICATES = "Intersects Contains ContainsProperly Within Covers CoveredBy Crosses Overlaps Touches Equals OrderingEquals"
# The type, the operator class, and the conditions and distances that it serves.
INDEXES = [
    (
        "geometry",
        "gist_geometry_ops_2d",
        both_ways(
            *(f"{{}} {operator} {{}}" for operator in ("&&", "~", "@", "~=", "<<", ">>", "<<|", "|>>")),
            *(f"ST_{name}({{}}, {{}})" for name in PREDICATES.split()),
            "ST_DWithin({}, {}, 1)",
            "ST_DFullyWithin({}, {}, 4)",
        )
        + [f"t.a0 {operator} p.a0" for operator in ("&<", "&>", "&<|", "|&>")],
        ["t.a0 <-> p.a0", "t.a0 <#> p.a0"],
    ),
    ("geometry", "gist_geometry_ops_nd", both_ways("{} &&& {}", "ST_3DIntersects({}, {})", "ST_3DDWithin({}, {}, 1)"), []),
    (
        "geography",
        "gist_geography_ops",
        both_ways(
            "{} && {}",
            *(f"ST_{name}({{}}, {{}})" for name in ("Intersects", "Covers", "CoveredBy")),
            *(f"ST_DWithin({{}}, {{}}, {rest})" for rest in ("0", "1000", "500000", "500000, false")),
        ),
        ["t.a0 <-> p.a0"],
    ),
]


def indexed_shapes(random: Random, type_name: str, count: int) -> list[tuple[Shape | None]]:
    scenes = [Scene(random, "globe" if type_name == "geography" else random.choice(("grid", "floats"))) for _ in range(count)]
    for scene in scenes:
        scene.srid = 4326
    return [(None if random.random() < 0.01 else scene.shape(),) for scene in scenes]


def compare_indexes(sextant: Server, random: Random, count: int) -> Iterator[str]:
    """Runs joins and searches for constants on Sextant, before an index exists and through it."""
    for type_name, operator_class, conditions, distances in INDEXES:
        rows, probes = indexed_shapes(random, type_name, count), indexed_shapes(random, type_name, 40)
        sextant.load("plain", [type_name], rows)
        sextant.load("probes", [type_name], probes)
        # Half of the rows are there when the index is built, and half are inserted into it.
        sextant.load("indexed", [type_name], rows[: count // 2])
        sextant.run(f"CREATE INDEX spatial_index ON indexed USING gist (a0 {operator_class})")
        sextant.run(f"INSERT INTO indexed SELECT * FROM plain WHERE id >= {count // 2}; ANALYZE indexed; ANALYZE probes")
        searches = [f"SELECT t.id FROM searched t WHERE {condition} ORDER BY 1" for condition in conditions]
        searches += [f"SELECT {distance} FROM searched t ORDER BY {distance} LIMIT 12" for distance in distances]
        constants = [f"'{shape.hex}'::{type_name}" for (shape,) in probes if shape and not shape.is_empty()][:3]
        queries = [search.replace("p.a0", constant) for search in searches for constant in constants]
        queries += [f"SELECT p.id, t.id FROM probes p JOIN searched t ON {condition} ORDER BY 1, 2" for condition in conditions]
        queries += [f"SELECT ARRAY({search}) FROM probes p ORDER BY p.id" for search in searches[len(conditions) :]]
        for query in queries:
            expected = sextant.attempt(query.replace("searched", "plain"))
            sextant.run("SET enable_seqscan = off")
            plan, found = (sextant.attempt(prefix + query.replace("searched", "indexed")) for prefix in ("EXPLAIN ", ""))
            sextant.run("RESET enable_seqscan")
            if isinstance(expected, Failure) or found != expected:
                yield f"{operator_class}: {query:.300}\n  with the index: {found!s:.300}\n  without: {expected!s:.300}"
            elif "spatial_index" not in str(plan) and "<#>" not in query:
                yield f"{operator_class}: the index is not used: {query:.200}"
