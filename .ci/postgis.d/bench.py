"""Times six spatial workloads on Sextant and on PostGIS. Arguments: the two ports, and the number of points."""

import math
import statistics
import struct
import sys
import time
from collections.abc import Callable, Sequence
from random import Random

from geometry import POLYGON, Shape
from servers import Server

ROUNDS = 3
WEST, SOUTH, DEGREES = 5.0, 45.0, 10.0
TILE_ZOOM = 10

NEAREST = "SELECT id FROM points ORDER BY geom <-> ST_SetSRID(ST_MakePoint(%s, %s), 4326) LIMIT 10"
RADIUS = "SELECT count(*), sum(id) FROM points WHERE ST_DWithin(geog, ST_MakePoint(%s, %s)::geography, 5000)"
JOIN = "SELECT a.id, count(*), sum(p.id) FROM areas a JOIN points p ON ST_Contains(a.geom, p.geom) GROUP BY a.id ORDER BY a.id"
# The bytes of a tile depend on the order of its rows and on the first vertices of its rings, so the features are counted.
LAYER = """SELECT count(geom), sum(id) FILTER (WHERE geom IS NOT NULL), ST_AsMVT(features, '{table}') FROM (
    SELECT id, name, ST_AsMVTGeom(ST_Transform(geom, 3857), ST_TileEnvelope({zoom}, %(x)s, %(y)s)) AS geom
    FROM {table} WHERE geom && ST_Transform(ST_TileEnvelope({zoom}, %(x)s, %(y)s), 4326)) features"""


def place(random: Random) -> tuple[float, float]:
    return WEST + DEGREES * random.random(), SOUTH + DEGREES * random.random()


def point_rows(random: Random, count: int) -> bytes:
    points = (struct.pack("<BIIdd", 1, 0x20000001, 4326, *place(random)).hex() for _ in range(count))
    return "".join(f"{n}\tplace {n % 1000}\t{point}\t{point}\n" for n, point in enumerate(points)).encode()


def area_rows(random: Random, count: int) -> bytes:
    """Returns polygons with 20 to 60 vertices, which together are about as large as the region."""
    lines = []
    for n in range(count):
        (x, y), corners = place(random), random.randint(20, 60)
        polar = [(DEGREES / math.sqrt(count) * random.uniform(0.45, 0.7), math.tau * k / corners) for k in range(corners)]
        ring = [(x + reach * math.cos(angle), y + reach * math.sin(angle)) for reach, angle in polar]
        lines.append(f"{n}\tarea {n}\t{Shape(POLYGON, '', 4326, ((*ring, ring[0]),)).hex}\n")
    return "".join(lines).encode()


def tile_at(longitude: float, latitude: float) -> dict[str, int]:
    across, down = longitude / 360 + 0.5, 0.5 - math.asinh(math.tan(math.radians(latitude))) / math.tau
    return {"x": int(across * 2**TILE_ZOOM), "y": int(down * 2**TILE_ZOOM)}


class Workloads:
    """Each workload returns what the servers must agree on."""

    def __init__(self, count: int) -> None:
        random = Random(1)
        self.tables = {"points": point_rows(random, count), "areas": area_rows(random, max(count // 100, 1))}
        self.places = [place(random) for _ in range(max(count // 200, 100))]

    def load(self, server: Server) -> object:
        counts = []
        for table, rows in self.tables.items():
            cursor = server.connection.cursor()
            with cursor.copy(f"COPY {table} FROM STDIN") as copy:
                copy.write(rows)
            counts.append(cursor.rowcount)
        return counts

    def index(self, server: Server) -> object:
        columns = (("points", "geom"), ("points", "geog"), ("areas", "geom"))
        return [server.run(f"CREATE INDEX ON {table} USING gist ({column})") for table, column in columns]

    def join(self, server: Server) -> object:
        return server.run(JOIN)

    def nearest(self, server: Server) -> object:
        return [server.connection.execute(NEAREST, at, prepare=True).fetchall() for at in self.places]

    def radius(self, server: Server) -> object:
        return [server.connection.execute(RADIUS, at, prepare=True).fetchall() for at in self.places[: len(self.places) // 2]]

    def tiles(self, server: Server) -> object:
        layers = [LAYER.format(table=table, zoom=TILE_ZOOM) for table in self.tables]
        tiles = [tile_at(*at) for at in self.places[: len(self.places) // 25]]
        found = (row for tile in tiles for layer in layers for row in server.connection.execute(layer, tile, prepare=True, binary=True))
        return [(count, total, bool(count and tile)) for count, total, tile in found]


def main(sextant_port: str, postgis_port: str, count: str = "1000000") -> None:
    sextant, postgis, workloads = Server(sextant_port), Server(postgis_port), Workloads(int(count))
    seconds: dict[str, dict[Server, list[float]]] = {}

    def time_both(workload: Callable[[Server], object], servers: Sequence[Server]) -> None:
        results = []
        for server in servers:
            start = time.perf_counter()
            results.append(workload(server))
            seconds.setdefault(workload.__name__, {}).setdefault(server, []).append(time.perf_counter() - start)
        if results[0] != results[1]:
            sys.exit(f"postgis: the results of `{workload.__name__}` differ")

    # The order changes from round to round, so that a drift of the machine's speed favours neither server.
    orders = [(sextant, postgis)[:: (-1) ** n] for n in range(ROUNDS)]
    for servers in orders[:2]:
        for server in servers:
            server.run("""DROP TABLE IF EXISTS points, areas;
                CREATE TABLE points (id int, name text, geom geometry(Point, 4326), geog geography(Point, 4326));
                CREATE TABLE areas (id int, name text, geom geometry(Polygon, 4326))""")
        time_both(workloads.load, servers)
        time_both(workloads.index, servers)
    for server in (sextant, postgis):
        server.run("VACUUM ANALYZE points, areas")
        server.run("CHECKPOINT")
    for servers in orders:
        for workload in (workloads.join, workloads.nearest, workloads.radius, workloads.tiles):
            time_both(workload, servers)

    print(f"{'workload':10}{'Sextant':>10}{'PostGIS':>10}{'ratio':>8}")
    ratios = []
    for name, times in seconds.items():
        ours, theirs = statistics.median(times[sextant]), statistics.median(times[postgis])
        ratios.append(theirs / ours)
        print(f"{name:10}{ours:8.2f} s{theirs:8.2f} s{ratios[-1]:8.2f}")
    print(f"geometric mean of PostGIS's time / Sextant's time: {statistics.geometric_mean(ratios):.2f}")


if __name__ == "__main__":
    main(*sys.argv[1:])
