"""Shapes, and their WKB and WKT."""

import json
import math
import struct
from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cached_property

Vertex = tuple[float, ...]
Chain = tuple[Vertex, ...]

POINT, LINE, POLYGON, MULTIPOINT, MULTILINE, MULTIPOLYGON, COLLECTION = KINDS = range(1, 8)
NAMES = ("", "Point", "LineString", "Polygon", "MultiPoint", "MultiLineString", "MultiPolygon", "GeometryCollection")
HAS_Z, HAS_M, HAS_SRID = 1 << 31, 1 << 30, 1 << 29


@dataclass(frozen=True)
class Shape:
    """A point or a line has one chain unless it is empty, and a polygon has one for each ring. The other kinds have members."""

    kind: int
    extra: str  # The ordinates beyond X and Y: "", "Z", "M" or "ZM".
    srid: int
    chains: tuple[Chain, ...] = ()
    members: tuple["Shape", ...] = ()

    def parts(self) -> Iterator["Shape"]:
        """Yields the shape and its members at all depths."""
        yield self
        for member in self.members:
            yield from member.parts()

    def all_chains(self) -> list[Chain]:
        return [chain for part in self.parts() for chain in part.chains]

    def vertices(self) -> list[Vertex]:
        return [vertex for chain in self.all_chains() for vertex in chain]

    def is_empty(self) -> bool:
        return not self.vertices()

    def has_empty_member(self) -> bool:
        return any(part.is_empty() for member in self.members for part in member.parts())

    def without_empty_members(self) -> "Shape":
        return replace(self, members=tuple(member.without_empty_members() for member in self.members if not member.is_empty()))

    def flat(self) -> "Shape":
        """Returns the shape without Z and M."""
        chains = tuple(tuple(vertex[:2] for vertex in chain) for chain in self.chains)
        return Shape(self.kind, "", self.srid, chains, tuple(member.flat() for member in self.members))

    def has(self, kind: int) -> bool:
        return any(part.kind == kind for part in self.parts())

    def ewkb(self, srid: int) -> bytes:
        flags = HAS_Z * ("Z" in self.extra) | HAS_M * ("M" in self.extra) | HAS_SRID * (srid != 0)
        out = [struct.pack("<BI", 1, self.kind | flags), struct.pack("<I", srid) if srid else b""]
        chains = self.chains
        if self.kind >= POLYGON:
            out.append(struct.pack("<I", len(chains) + len(self.members)))
        elif not chains:
            chains = (((math.nan,) * (2 + len(self.extra)),) if self.kind == POINT else (),)
        for chain in chains:
            numbers = [number for vertex in chain for number in vertex]
            out += [b"" if self.kind == POINT else struct.pack("<I", len(chain)), struct.pack(f"<{len(numbers)}d", *numbers)]
        return b"".join(out + [member.ewkb(0) for member in self.members])

    @cached_property
    def hex(self) -> str:
        return self.ewkb(self.srid).hex().upper()

    def wkt_body(self) -> str:
        items = [",".join(" ".join(repr(number).removesuffix(".0") for number in vertex) for vertex in chain) for chain in self.chains]
        if self.kind == POLYGON:
            items = [f"({item})" for item in items]
        items += [member.wkt() if self.kind == COLLECTION else member.wkt_body() for member in self.members]
        return f"({','.join(items)})" if items else "EMPTY"

    def wkt(self) -> str:
        return " ".join(filter(None, (NAMES[self.kind].upper(), self.extra, self.wkt_body())))

    def __str__(self) -> str:
        return f"SRID={self.srid};{self.wkt()}" if self.srid else self.wkt()

    def coordinates(self) -> object:
        if self.kind > POLYGON:
            return [member.coordinates() for member in self.members]
        if self.kind == POLYGON or not self.chains:
            return self.chains
        return self.chains[0][0] if self.kind == POINT else self.chains[0]

    def geojson(self) -> str:
        if self.kind == COLLECTION:
            return f'{{"type": "GeometryCollection", "geometries": [{", ".join(member.geojson() for member in self.members)}]}}'
        return json.dumps({"type": NAMES[self.kind], "coordinates": self.coordinates()})


def from_hex(text: str) -> Shape:
    """Reads little-endian EWKB."""
    data, offset = bytes.fromhex(text), 0

    def take(layout: str) -> Vertex:
        nonlocal offset
        values = struct.unpack_from(layout, data, offset)
        offset += struct.calcsize(layout)
        return values

    def integer() -> int:
        return int(take("<I")[0])

    def shape(srid: int) -> Shape:
        take("<B")
        code = integer()
        kind, extra = code & 0xFF, "Z" * bool(code & HAS_Z) + "M" * bool(code & HAS_M)
        srid = integer() if code & HAS_SRID else srid
        if kind > POLYGON:
            return Shape(kind, extra, srid, members=tuple(shape(srid) for _ in range(integer())))
        chains = tuple(
            tuple(take(f"<{2 + len(extra)}d") for _ in range(1 if kind == POINT else integer()))
            for _ in range(integer() if kind == POLYGON else 1)
        )
        is_empty = math.isnan(chains[0][0][0]) if kind == POINT else chains == ((),)
        return Shape(kind, extra, srid, () if is_empty else chains)

    return shape(0)
