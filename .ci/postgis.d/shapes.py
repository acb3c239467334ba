"""Compares Sextant with PostGIS on generated shapes. Arguments: the two ports, the number of pairs, and a pattern for the checks' names."""

import os
import re
import sys
import time
from collections import Counter
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from random import Random

from allowed import crashes_postgis, reason_for
from calls import Arguments, Call, all_calls
from compare import Difference, differences, is_panic
from servers import Failure, Row, Server
from statements import STATEMENTS, compare_indexes, compare_statements

SEED = os.environ.get("SEXTANT_SEED", "1")
EXAMPLES = 3
EXTREME_ROWS = 100
CALL_SECONDS_MAX = 10

# These run on all pairs, and the others on a sample.
CORE = re.compile(
    r"(st_(astext|asewkt|asbinary|asgeojson|isvalid|issimple|area|length|perimeter|centroid|envelope|convexhull)\(geometry\)"
    r"|(st_(intersects|contains|containsproperly|covers|coveredby|within|crosses|overlaps|touches|equals|disjoint|relate|distance"
    r"|intersection|union|difference|symdifference)|&&)\(geometry,geometry\)|st_dwithin\(geometry|st_geomfromewkt"
    r"|st_(area|length)\(geography\)|st_(distance|intersects)\(geography,geography\))"
)
# Generated arguments do not fit these. Each must occur in `STATEMENTS`.
IN_STATEMENTS = re.compile(
    r"st_asmvt |st_swapordinates|st_asgeojson\(record|postgis_\w*(version|scripts)|st_estimatedextent|find_srid|(add|drop|update)geometry"
)
# Only other functions call these: the types' input and output, and the parts of the extension's script and of its index searches.
INTERNAL = re.compile(r"_postgis_|_st_transform|_st_search_box|(geometry|geography|box[23]d|spheroid)_(recv|send|(typmod_)?(in|out))\(")


class Comparison:
    def __init__(self, sextant: Server, postgis: Server, count: int) -> None:
        self.sextant, self.postgis, self.count = sextant, postgis, count
        self.core_rows: dict[tuple[str, ...], list[Row]] = {}
        self.allowed: Counter[str] = Counter()
        self.compared = 0

    def rows(self, call: Call) -> list[Row]:
        arguments = Arguments(call, Random(f"{SEED} {call}"))
        if not CORE.match(str(call)):
            return [arguments.row() for _ in range(max(self.count // 100, min(self.count, 300)))]
        if call.types not in self.core_rows:
            arguments.random.seed(f"{SEED} {call.types}")
            self.core_rows[call.types] = [arguments.row() for _ in range(self.count)]
        return self.core_rows[call.types]

    def check(self, call: Call) -> Iterator[str]:
        rows = [row for row in self.rows(call) if not crashes_postgis(call, row)]
        with ThreadPoolExecutor() as pool:
            ours, theirs = pool.map(lambda server: server.evaluate(call.expression, call.types, rows), (self.sextant, self.postgis))
        self.compared += len(rows)
        if all(answer is None or isinstance(answer, Failure) for answer in ours + theirs):
            yield f"{call}: no arguments gave an answer: {theirs[0]}"
        wrong: list[Difference] = []
        for difference in differences(self.postgis, call, rows, ours, theirs):
            if reason := reason_for(difference, self.postgis):
                self.allowed[reason] += 1
            else:
                wrong.append(difference)
        if wrong:
            shortest = sorted(map(str, wrong[:500]), key=len)[:EXAMPLES]
            yield "\n    ".join([f"{call}: {len(wrong)} of {len(rows)} differ", *shortest])


def check_extremes(sextant: Server, call: Call) -> Iterator[str]:
    """Reports the first call that panics or is slow."""
    arguments = Arguments(call, Random(f"{SEED} {call}"), is_extreme=True)
    # A grid is a stream of any length, of which the first rows are enough.
    expression = f"({call.expression.replace('::text)', ' LIMIT 1000)')}) IS NULL"
    for _ in range(EXTREME_ROWS if call.types else 0):
        row, start = arguments.row(), time.monotonic()
        answer = sextant.ask(expression, call.types, row)
        seconds = time.monotonic() - start
        if is_panic(answer) or seconds >= CALL_SECONDS_MAX:
            yield f"{call} after {seconds:.0f} s: {Difference(call, row, answer, None)}"
            return


def problems(comparison: Comparison, pattern: str) -> Iterable[str]:
    sextant, postgis = comparison.sextant, comparison.postgis
    calls = [call for call in all_calls(sextant) if not INTERNAL.match(str(call))]
    generated = [call for call in calls if not IN_STATEMENTS.match(str(call))]
    print(f"{len(calls)} signatures of functions, aggregates, operators and casts", flush=True)
    if not generated:
        yield "the catalog lists no functions"
    for call in calls:
        if call not in generated and f"{call.name.split()[0]}(" not in " ".join(STATEMENTS).lower():
            yield f"{call}: no check covers it"
    for call in generated:
        if re.search(pattern, f"compare {call}"):
            yield from comparison.check(call)
    if re.search(pattern, "statements"):
        yield from compare_statements(sextant, postgis, Random(SEED))
    if re.search(pattern, "indexes"):
        yield from compare_indexes(sextant, Random(SEED), max(comparison.count // 20, 400))
    sextant.run(f"SET statement_timeout = '{CALL_SECONDS_MAX}s'")
    for call in generated:
        if re.search(pattern, f"extremes {call}"):
            yield from check_extremes(sextant, call)


def main(sextant_port: str, postgis_port: str, count: str = "100000", pattern: str = "") -> int:
    comparison, failures = Comparison(Server(sextant_port), Server(postgis_port), int(count)), 0
    for problem in problems(comparison, pattern):
        print(f"FAILED {problem}", flush=True)
        failures += 1
    for reason, times in comparison.allowed.most_common():
        print(f"allowed {times:6} times: {reason}")
    print(f"{comparison.compared} answers compared, {comparison.allowed.total()} differences allowed, {failures} checks failed")
    return int(failures > 0)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
