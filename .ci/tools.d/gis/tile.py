"""Prints the features of the vector tile on stdin, in an order that depends on neither the plan nor a ring's first vertex."""

import sys

import mapbox_vector_tile  # type: ignore[import-not-found]
from shapely.geometry import shape  # type: ignore[import-untyped]

lines = [
    f"{name} {layer['extent']} {sorted(feature['properties'].items())} {shape(feature['geometry']).normalize().wkt}"
    for name, layer in mapbox_vector_tile.decode(sys.stdin.buffer.read()).items()
    for feature in layer["features"]
]
if not lines:
    sys.exit("the tile is empty")
print("\n".join(sorted(lines)))
