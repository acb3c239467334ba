"""The differences from PostGIS 3.3 that are allowed, each with its reason."""

import re
from collections.abc import Callable
from dataclasses import dataclass

from calls import Call
from compare import Difference, is_panic
from geometry import Shape
from servers import Row, Server


@dataclass(frozen=True)
class Rule:
    signatures: str
    reason: str
    applies: Callable[[Difference, Server], bool]


def crashes_postgis(call: Call, row: Row) -> bool:
    """Tells the calls that end PostGIS's backend. They run only on Sextant."""
    if re.match(r"st_asgml\(.*geography.*text", str(call)) and row[-1]:
        return True
    has_empty_member = any(item.has_empty_member() if isinstance(item, Shape) else "EMPTY" in str(item) for item in row)
    return has_empty_member and bool(
        re.match(r"st_(assvg|asgml|removerepeatedpoints|node|union agg|(centroid|covers|coveredby)\(geography)", str(call))
    )


RULES: list[Rule] = []


def reason_for(difference: Difference, postgis: Server) -> str | None:
    if is_panic(difference.ours):
        return None
    matching = (rule for rule in RULES if re.match(rule.signatures, str(difference.call)))
    return next((rule.reason for rule in matching if rule.applies(difference, postgis)), None)
