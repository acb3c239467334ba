"""Fails unless the vector tiles in two folders have the same features. A clipped edge may be rounded to the next unit."""

import sys
from pathlib import Path
from typing import Any

import mapbox_vector_tile  # type: ignore[import-not-found]
from shapely.geometry import shape  # type: ignore[import-untyped]


def features(tile: Path) -> dict[str, Any]:
    """Maps the layer, type and properties of each feature to its shape."""
    return {
        f"{name} {layer['extent']} {feature['geometry']['type']} {sorted(feature['properties'].items())}": shape(feature["geometry"])
        for name, layer in mapbox_vector_tile.decode(tile.read_bytes()).items()
        for feature in layer["features"]
    }


for path in sorted(Path(sys.argv[1]).glob("*.mvt")):
    expected, actual = features(path), features(Path(sys.argv[2], path.name))
    if not expected or expected.keys() != actual.keys():
        sys.exit(f"{path.name} is empty, or these features are in only one tile: {expected.keys() ^ actual.keys()}")
    for key, geometry in expected.items():
        tolerance = 1 if geometry.length else 0
        if not actual[key].is_valid or geometry.hausdorff_distance(actual[key]) > tolerance:
            sys.exit(f"{path.name}: {key} is {actual[key]} instead of {geometry}")
    print(f"{path.name} has the same {len(expected)} features")
