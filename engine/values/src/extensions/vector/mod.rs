//! The extension `vector`, with the SQL interface of pgvector.
//!
//! | module | purpose |
//! | --- | --- |
//! | `dense`, `sparse` | the types `vector`, `halfvec` and `sparsevec` |
//! | `functions` | their functions and casts |
//! | `point` | vectors in indexes |
//! | `kernels` | SIMD sums |

mod dense;
mod functions;
mod kernels;
mod point;
mod sparse;

pub use self::dense::Vector;
pub use self::point::{Metric, Point};
use self::sparse::SparseVector;
use super::{ClassSupport, EMPTY, ExtensionDefinition, OperatorClassDefinition, type_names};
use crate::{ExtensionType, SqlType};

impl SqlType {
    pub const VECTOR: SqlType = SqlType::from_oid_unchecked(15_000);
    pub const HALFVEC: SqlType = SqlType::from_oid_unchecked(15_002);
    pub const SPARSEVEC: SqlType = SqlType::from_oid_unchecked(15_004);
}

const fn ordering(
    method: &'static str,
    name: &'static str,
    ty: SqlType,
    metric: Metric,
) -> OperatorClassDefinition {
    OperatorClassDefinition::new(method, name, ty, ClassSupport::Distance(metric))
}

pub(super) static EXTENSION: ExtensionDefinition = ExtensionDefinition {
    number: 20,
    name: "vector",
    version: "0.8.1",
    description: "embeddings, with indexes for nearest-neighbor search",
    first_oid: 8200,
    types: &[
        ExtensionType::new::<Vector>(SqlType::VECTOR, type_names!("vector"), true),
        ExtensionType::new::<Vector>(SqlType::HALFVEC, type_names!("halfvec"), true),
        ExtensionType::new::<SparseVector>(SqlType::SPARSEVEC, type_names!("sparsevec"), true),
    ],
    functions: functions::ALL,
    operators: &[
        ("<->", "l2_distance"),
        ("<=>", "cosine_distance"),
        ("<+>", "l1_distance"),
        ("<#>", "vector_negative_inner_product"),
        ("<#>", "halfvec_negative_inner_product"),
        ("<#>", "sparsevec_negative_inner_product"),
        ("<~>", "hamming_distance"),
        ("<%>", "jaccard_distance"),
        ("+", "vector_add"),
        ("-", "vector_sub"),
        ("*", "vector_mul"),
        ("||", "vector_concat"),
        ("+", "halfvec_add"),
        ("-", "halfvec_sub"),
        ("*", "halfvec_mul"),
        ("||", "halfvec_concat"),
    ],
    casts: functions::CASTS,
    operator_classes: &[
        OperatorClassDefinition::new("btree", "vector_ops", SqlType::VECTOR, ClassSupport::OfType)
            .by_default(),
        OperatorClassDefinition::new("btree", "halfvec_ops", SqlType::HALFVEC, ClassSupport::OfType)
            .by_default(),
        OperatorClassDefinition::new("btree", "sparsevec_ops", SqlType::SPARSEVEC, ClassSupport::OfType)
            .by_default(),
        ordering("hnsw", "vector_l2_ops", SqlType::VECTOR, Metric::L2),
        ordering("hnsw", "vector_ip_ops", SqlType::VECTOR, Metric::InnerProduct),
        ordering("hnsw", "vector_cosine_ops", SqlType::VECTOR, Metric::Cosine),
        ordering("hnsw", "vector_l1_ops", SqlType::VECTOR, Metric::L1),
        ordering("hnsw", "halfvec_l2_ops", SqlType::HALFVEC, Metric::L2),
        ordering("hnsw", "halfvec_ip_ops", SqlType::HALFVEC, Metric::InnerProduct),
        ordering("hnsw", "halfvec_cosine_ops", SqlType::HALFVEC, Metric::Cosine),
        ordering("hnsw", "halfvec_l1_ops", SqlType::HALFVEC, Metric::L1),
        ordering("hnsw", "sparsevec_l2_ops", SqlType::SPARSEVEC, Metric::L2),
        ordering("hnsw", "sparsevec_ip_ops", SqlType::SPARSEVEC, Metric::InnerProduct),
        ordering("hnsw", "sparsevec_cosine_ops", SqlType::SPARSEVEC, Metric::Cosine),
        ordering("hnsw", "sparsevec_l1_ops", SqlType::SPARSEVEC, Metric::L1),
        ordering("hnsw", "bit_hamming_ops", SqlType::BIT, Metric::Hamming),
        ordering("ivfflat", "vector_l2_ops", SqlType::VECTOR, Metric::L2).by_default(),
        ordering("ivfflat", "vector_ip_ops", SqlType::VECTOR, Metric::InnerProduct),
        ordering("ivfflat", "vector_cosine_ops", SqlType::VECTOR, Metric::Cosine),
        ordering("ivfflat", "halfvec_l2_ops", SqlType::HALFVEC, Metric::L2),
        ordering("ivfflat", "halfvec_ip_ops", SqlType::HALFVEC, Metric::InnerProduct),
        ordering("ivfflat", "halfvec_cosine_ops", SqlType::HALFVEC, Metric::Cosine),
        ordering("ivfflat", "bit_hamming_ops", SqlType::BIT, Metric::Hamming),
        ordering("hnsw", "bit_jaccard_ops", SqlType::BIT, Metric::Jaccard),
    ],
    ..EMPTY
};
