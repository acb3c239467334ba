// The pgvector package with node-postgres.
const assert = require('node:assert/strict');
const { Client } = require('pg');
const { SparseVector } = require('pgvector');
const pgvector = require('pgvector/pg');

async function main() {
  const db = new Client();
  await db.connect();
  await db.query('CREATE EXTENSION vector');
  await pgvector.registerTypes(db);
  await db.query('CREATE TABLE item (id int, v vector(2), h halfvec(2), s sparsevec(2))');
  await db.query('CREATE INDEX ON item USING hnsw (v vector_cosine_ops)');
  for (let n = 1; n <= 50; n++) {
    const values = [[n, 10], [n, 1], new SparseVector([0, n])].map(pgvector.toSql);
    await db.query('INSERT INTO item VALUES ($1, $2, $3, $4)', [n, ...values]);
  }
  const { rows } = await db.query('SELECT * FROM item ORDER BY v <=> $1 LIMIT 1', [pgvector.toSql([1, 2])]);
  assert.deepEqual([rows[0].v, rows[0].h, rows[0].s.toArray()], [[5, 10], [5, 1], [0, 5]]);
  await db.end();
}

main();
