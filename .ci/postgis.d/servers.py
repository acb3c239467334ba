"""Connections to the two servers, and the evaluation of an expression for many rows of arguments."""

import time
from collections.abc import Sequence
from dataclasses import dataclass

import psycopg
from geometry import Shape
from psycopg.rows import TupleRow
from psycopg.sql import Literal

Argument = Shape | tuple[Shape | None, ...] | str | None
Row = tuple[Argument, ...]


@dataclass(frozen=True)
class Failure:
    sqlstate: str
    message: str


Answer = str | Failure | None
CRASH = Failure("crash", "the connection was lost")


def as_text(argument: Argument) -> str | None:
    if isinstance(argument, tuple):
        # The elements of an array of geometries are separated by colons.
        return "{" + ":".join(item.hex if item else "NULL" for item in argument) + "}"
    return argument.hex if isinstance(argument, Shape) else argument


class Server:
    def __init__(self, port: str) -> None:
        self.port = port
        self.connection = self.connect()
        self.run("CREATE EXTENSION IF NOT EXISTS postgis")

    def connect(self) -> psycopg.Connection[TupleRow]:
        """Waits for a server that recovers from a crash."""
        deadline = time.monotonic() + 30
        while True:
            try:
                options = "-c client_min_messages=error -c statement_timeout=300s"
                return psycopg.connect(port=self.port, autocommit=True, options=options, prepare_threshold=None)
            except psycopg.OperationalError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.1)

    def run(self, statement: str, *parameters: object) -> list[TupleRow]:
        cursor = self.connection.execute(statement, parameters or None)
        return cursor.fetchall() if cursor.description else []

    def attempt(self, statement: str) -> list[TupleRow] | Failure:
        try:
            return self.run(statement)
        except psycopg.Error as error:
            if not self.connection.broken:
                return Failure(error.sqlstate or "", error.diag.message_primary or str(error))
        self.connection = self.connect()
        return CRASH

    def load(self, table: str, types: Sequence[str], rows: Sequence[Row]) -> None:
        """Creates a table with the columns `id`, `a0`, `a1` and so on."""
        columns = "".join(f", a{n} {name}" for n, name in enumerate(types))
        self.run(f"DROP TABLE IF EXISTS {table}; CREATE TABLE {table} (id int{columns})")
        with self.connection.cursor().copy(f"COPY {table} FROM STDIN") as copy:
            for number, row in enumerate(rows):
                copy.write_row((number, *map(as_text, row)))

    def evaluate(self, expression: str, types: Sequence[str], rows: Sequence[Row]) -> list[Answer]:
        """Returns the text of an expression over `a0`, `a1` and so on, or its error, for each row."""
        self.load("arguments", types, rows)
        found = self.attempt(f"SELECT ({expression})::text FROM arguments ORDER BY id")
        if not isinstance(found, Failure):
            return [text for (text,) in found]
        parameters = ", ".join(f"a{n} {name}" for n, name in enumerate(types))
        self.run(f"""DROP FUNCTION IF EXISTS checks.answer; CREATE SCHEMA IF NOT EXISTS checks;
            CREATE FUNCTION checks.answer({parameters}) RETURNS text LANGUAGE plpgsql AS $$
            BEGIN RETURN ({expression})::text; EXCEPTION WHEN OTHERS THEN RETURN chr(1) || SQLSTATE || SQLERRM; END $$""")
        return self.answers(f"checks.answer({', '.join(f'a{n}' for n in range(len(types)))})", 0, len(rows))

    def ask(self, expression: str, types: Sequence[str], row: Row) -> Answer:
        """The same for one row, without a table."""
        columns = (f"{Literal(as_text(item)).as_string(None)}::{name} AS a{n}" for n, (name, item) in enumerate(zip(types, row)))
        found = self.attempt(f"SELECT ({expression})::text FROM (SELECT {', '.join(columns)} OFFSET 0) arguments")
        answer: Answer = found if isinstance(found, Failure) else found[0][0]
        return answer

    def answers(self, call: str, start: int, end: int) -> list[Answer]:
        """Bisects to find the rows whose failure no handler catches: a crash or a timeout."""
        found = self.attempt(f"SELECT {call} FROM arguments WHERE id >= {start} AND id < {end} ORDER BY id")
        if not isinstance(found, Failure):
            return [Failure(text[1:6], text[6:]) if text and text[0] == "\1" else text for (text,) in found]
        middle = (start + end) // 2
        return [found] if middle == start else self.answers(call, start, middle) + self.answers(call, middle, end)
