#!/usr/bin/env python3
"""Writes the built-in coordinate systems from PROJ's database (Debian's libproj25 and proj-data).

Each file is zlib-compressed text with one record on a line, and tabs between fields:

- systems.zlib: the SRID, the authority, the line in shifts.zlib, the degrees in an angular unit, and the PROJ string.
- wkt.zlib: the WKT 1 of the system on the same line of systems.zlib, or its WKT 2 if WKT 1 cannot express it.
- shifts.zlib: a datum's Helmert transformations to WGS 84, best first. Each has its area (west, south, east, north) and the seven
  numbers of `towgs84`. The last applies everywhere. The line is empty if the datum's relation to WGS 84 is unknown.
"""

import ctypes
import math
import sqlite3
import zlib
from ctypes import POINTER, byref, c_char_p, c_double, c_int, c_void_p
from dataclasses import dataclass
from pathlib import Path
from typing import Any

LIBRARY = ctypes.CDLL("libproj.so.25")
DATABASE = "file:/usr/share/proj/proj.db?mode=ro"
CATEGORY_CRS = 3
WKT2 = 2
WKT1_GDAL = 4
PROJ_4 = 1
PARTIAL_INTERSECTION = 1
IGNORE_GRID_AVAILABILITY = 2
ARC_SECOND = math.radians(1 / 3600)
WORLD = (-180.0, -90.0, 180.0, 90.0)
# The width of the column spatial_ref_sys.srtext.
WKT_LENGTH_MAX = 2048


def call(result: Any, name: str, *args: Any) -> Any:
    """Calls a function of PROJ with the default context."""
    function = getattr(LIBRARY, name)
    function.restype = result
    return function(None, *args)


def create(name: str, *args: Any) -> c_void_p:
    return c_void_p(call(c_void_p, name, *args))


def text(name: str, *args: Any) -> str:
    return bytes(call(c_char_p, name, *args) or b"").decode()


def system(authority: str, code: int) -> c_void_p:
    return create(
        "proj_create_from_database",
        authority.encode(),
        str(code).encode(),
        CATEGORY_CRS,
        0,
        None,
    )


def joined(numbers: tuple[float, ...], separator: str) -> str:
    return separator.join(f"{number + 0.0:.12g}" for number in numbers)


@dataclass(frozen=True)
class Shift:
    area: tuple[float, ...]
    helmert: tuple[float, ...]
    accuracy: float
    is_offshore: bool

    def size(self) -> float:
        west, south, east, north = self.area
        return (east - west + (360 if east < west else 0)) * (north - south)


def helmert_of(pipeline: str) -> tuple[float, ...] | None:
    """Reduces a pipeline to seven parameters. They are so small that consecutive steps add up."""
    total = [0.0] * 7
    for step in pipeline.split("+step"):
        words = dict(word.lstrip("+").partition("=")[::2] for word in step.split())
        method = words.get("proj", "noop")
        if method in (
            "noop",
            "pipeline",
            "axisswap",
            "unitconvert",
            "cart",
            "push",
            "pop",
            "longlat",
            "set",
        ):
            continue
        if method not in ("helmert", "molobadekas"):
            return None
        x, y, z, rx, ry, rz, scale, px, py, pz = (
            float(words.get(key, 0))
            for key in ["x", "y", "z", "rx", "ry", "rz", "s", "px", "py", "pz"]
        )
        if words.get("convention") == "coordinate_frame":
            rx, ry, rz = -rx, -ry, -rz
        # A rotation around a pivot is one around the centre and a translation.
        turn = ARC_SECOND * (1 + scale / 1e6)
        x -= px * scale / 1e6 + turn * (ry * pz - rz * py)
        y -= py * scale / 1e6 + turn * (rz * px - rx * pz)
        z -= pz * scale / 1e6 + turn * (rx * py - ry * px)
        sign = -1 if "inv" in words else 1
        total = [
            before + sign * own
            for before, own in zip(total, (x, y, z, rx, ry, rz, scale), strict=True)
        ]
    return tuple(total)


def shifts_of(geodetic: c_void_p, factory: c_void_p, wgs84: c_void_p) -> list[Shift]:
    """Returns the transformations that need no grid, in the order in which PROJ prefers them for a point."""
    operations = create("proj_create_operations", geodetic, wgs84, factory)
    shifts = []
    for index in range(LIBRARY.proj_list_get_count(operations) if operations else 0):
        operation = create("proj_list_get", operations, index)
        pipeline = text("proj_as_proj_string", operation, 0, None)
        helmert = helmert_of(pipeline) if pipeline else None
        is_guess = call(
            c_int, "proj_coordoperation_has_ballpark_transformation", operation
        )
        if helmert is None or (is_guess and not any(helmert)):
            continue
        bounds, name = [c_double(bound) for bound in WORLD], c_char_p()
        call(c_int, "proj_get_area_of_use", operation, *map(byref, bounds), byref(name))
        accuracy = call(c_double, "proj_coordoperation_get_accuracy", operation)
        area = tuple(bound.value for bound in bounds)
        shifts.append(
            Shift(
                area,
                helmert,
                accuracy if accuracy >= 0 else math.inf,
                b"- offshore" in (name.value or b""),
            )
        )
    if not shifts:
        return []
    widest = max(shifts, key=lambda shift: (shift.size(), -shift.accuracy))
    if all(shift.helmert == widest.helmert for shift in shifts):
        shifts = []
    shifts.sort(key=lambda shift: (shift.is_offshore, shift.accuracy))
    return [*shifts, Shift(WORLD, widest.helmert, math.inf, False)]


def degrees_per_unit(geodetic: c_void_p) -> float:
    factor = c_double()
    axes = create("proj_crs_get_coordinate_system", geodetic)
    call(
        c_int,
        "proj_cs_get_axis_info",
        axes,
        0,
        None,
        None,
        None,
        byref(factor),
        None,
        None,
        None,
    )
    return math.degrees(factor.value)


def codes() -> dict[int, str]:
    """Returns the authority of each code. EPSG's entry wins where ESRI has the same number."""
    query = """SELECT code, auth_name FROM crs_view WHERE auth_name IN ('EPSG', 'ESRI') AND type NOT IN ('vertical', 'engineering')
               ORDER BY auth_name DESC"""
    return {
        int(code): authority
        for code, authority in sqlite3.connect(DATABASE, uri=True).execute(query)
        if str(code).isdigit()
    }


def main() -> None:
    call(c_int, "proj_log_level", 0)
    factory = create("proj_create_operation_factory_context", None)
    call(
        None,
        "proj_operation_factory_context_set_spatial_criterion",
        factory,
        PARTIAL_INTERSECTION,
    )
    call(
        None,
        "proj_operation_factory_context_set_grid_availability_use",
        factory,
        IGNORE_GRID_AVAILABILITY,
    )
    wgs84 = system("EPSG", 4326)
    wkt_options = ctypes.cast(
        (c_char_p * 3)(b"MULTILINE=NO", b"OUTPUT_AXIS=AUTO", None), POINTER(c_char_p)
    )
    datums: dict[str, tuple[int, list[Shift]]] = {}
    systems, texts = [], []
    for srid, authority in sorted(codes().items()):
        crs = system(authority, srid)
        geodetic = create("proj_crs_get_geodetic_crs", crs)
        definition = text("proj_as_proj_string", crs, PROJ_4, None).replace(
            " +type=crs", ""
        )
        if not geodetic:
            continue
        key = text("proj_as_wkt", geodetic, WKT2, None)
        if key not in datums:
            datums[key] = (len(datums), shifts_of(geodetic, factory, wgs84))
        line, shifts = datums[key]
        if shifts and not any(
            word in definition for word in ("+datum=", "+towgs84=", "+nadgrids=")
        ):
            definition = definition.replace(
                " +no_defs", f" +towgs84={joined(shifts[-1].helmert, ',')} +no_defs"
            )
        unit = degrees_per_unit(geodetic) if "+proj=longlat" in definition else 1
        systems.append(f"{srid}\t{authority}\t{line}\t{unit:.12g}\t{definition}")
        wkt = text("proj_as_wkt", crs, WKT1_GDAL, wkt_options) or text(
            "proj_as_wkt", crs, WKT2, wkt_options
        )
        texts.append(wkt if len(wkt) <= WKT_LENGTH_MAX else "")
    shift_lines = [
        "\t".join(joined(shift.area + shift.helmert, " ") for shift in shifts)
        for _, shifts in datums.values()
    ]
    for name, lines in (("systems", systems), ("wkt", texts), ("shifts", shift_lines)):
        Path(__file__).with_name(f"{name}.zlib").write_bytes(
            zlib.compress("".join(f"{line}\n" for line in lines).encode(), 9)
        )


if __name__ == "__main__":
    main()
