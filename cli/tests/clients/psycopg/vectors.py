"""The pgvector package with psycopg, in text and binary format, and with SQLAlchemy and Django."""

import os

import django
import psycopg
import sqlalchemy
from django.conf import settings
from django.db import connection, models
from pgvector import HalfVector, SparseVector, Vector
from pgvector.django import HnswIndex, L2Distance, VectorField
from pgvector.psycopg import register_vector
from pgvector.sqlalchemy import VECTOR


def with_psycopg() -> None:
    with psycopg.connect() as db:
        db.execute("CREATE EXTENSION vector")
        register_vector(db)
        db.execute("CREATE TABLE item (id int, v vector(3), h halfvec(3), s sparsevec(3))")
        with db.cursor().copy("COPY item FROM STDIN (FORMAT binary)") as copy:
            copy.set_types(["int4", "vector", "halfvec", "sparsevec"])
            for n in range(200):
                copy.write_row([n, Vector([n, 1, 2]), HalfVector([n, 1, 2]), SparseVector([n, 0, 2])])
        db.execute("CREATE INDEX ON item USING hnsw (v vector_l2_ops)")
        for binary in (False, True):
            query = "SELECT id, h, s FROM item ORDER BY v <-> %s LIMIT 1"
            row = db.execute(query, (Vector([7.2, 1, 2]),), binary=binary).fetchone()
            assert row == (7, HalfVector([7, 1, 2]), SparseVector([7, 0, 2])), row


def with_sqlalchemy() -> None:
    with sqlalchemy.create_engine("postgresql+psycopg://").connect() as db:
        item = sqlalchemy.Table("item", sqlalchemy.MetaData(), autoload_with=db)
        assert isinstance(item.c.v.type, VECTOR) and item.c.v.type.dim == 3
        nearest = sqlalchemy.select(item.c.id).order_by(item.c.v.l2_distance([20.2, 1, 2])).limit(3)
        assert db.scalars(nearest).all() == [20, 21, 19]


def with_django() -> None:
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}
    settings.configure(DATABASES={"default": database}, INSTALLED_APPS=["django.contrib.postgres"])
    django.setup()

    class Note(models.Model):
        id = models.IntegerField(primary_key=True)
        embedding = VectorField(dimensions=2)

        class Meta:
            app_label = "notes"
            indexes = (HnswIndex(name="near", fields=["embedding"], m=8, opclasses=["vector_l2_ops"]),)

    with connection.schema_editor() as editor:
        editor.create_model(Note)
    Note.objects.bulk_create(Note(id=n, embedding=[n, 0]) for n in range(50))
    assert [note.id for note in Note.objects.order_by(L2Distance("embedding", [3.4, 0]))[:2]] == [3, 4]


with_psycopg()
with_sqlalchemy()
with_django()
