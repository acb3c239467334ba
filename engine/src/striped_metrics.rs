//! Metrics that every statement writes. Threads count in their own stripes, and each scrape first moves those counts
//! to an ordinary metric.

use std::sync::Arc;

use prometheus::core::{Collector, Desc};
use prometheus::local::LocalHistogram;
use prometheus::proto::MetricFamily;
use prometheus::{Histogram, HistogramOpts, IntCounter, IntCounterVec, Opts};
use sextant_resources::sync::Mutex;
use sextant_tables::stripes::{Counters, Striped};

struct Flushed<C, F> {
    metric: C,
    /// The mutex keeps a scrape from missing the counts that another one is moving.
    flush: Mutex<F>,
}

impl<C: Collector, F: Fn() + Send> Collector for Flushed<C, F> {
    fn desc(&self) -> Vec<&Desc> {
        self.metric.desc()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let flush = self.flush.lock();
        (*flush)();
        self.metric.collect()
    }
}

fn register(metric: impl Collector + 'static, flush: impl Fn() + Send + 'static) {
    prometheus::register(Box::new(Flushed { metric, flush: Mutex::new(flush) })).expect("registered once");
}

/// A counter for hot paths.
#[derive(Clone, Default)]
pub(crate) struct StripedCounter(Arc<Counters<1>>);

impl StripedCounter {
    pub(crate) fn register(name: &str, help: &str) -> StripedCounter {
        let metric = IntCounter::new(name, help).expect("the name is valid");
        let counter = StripedCounter::default();
        let pending = counter.clone();
        register(metric.clone(), move || metric.inc_by(pending.0.take(0)));
        counter
    }

    /// Registers a counter for each of the `values` of a label.
    pub(crate) fn register_each<const N: usize>(
        opts: Opts,
        label: &str,
        values: [&'static str; N],
    ) -> [StripedCounter; N] {
        let metric = IntCounterVec::new(opts, &[label]).expect("the names are valid");
        let counters = values.map(|_| StripedCounter::default());
        let pending = counters.clone();
        register(metric.clone(), move || {
            for (value, counter) in values.iter().zip(&pending) {
                metric.with_label_values(&[*value]).inc_by(counter.0.take(0));
            }
        });
        counters
    }

    pub(crate) fn inc(&self) {
        self.inc_by(1);
    }

    pub(crate) fn inc_by(&self, count: u64) {
        self.0.add(0, count);
    }
}

type PendingSamples = Striped<Mutex<Option<LocalHistogram>>>;

/// A histogram for hot paths.
pub(crate) struct StripedHistogram {
    metric: Histogram,
    pending: Arc<PendingSamples>,
}

impl StripedHistogram {
    pub(crate) fn register(opts: HistogramOpts) -> StripedHistogram {
        let metric = Histogram::with_opts(opts).expect("the name and the buckets are valid");
        let pending = Arc::<PendingSamples>::default();
        let stripes = Arc::clone(&pending);
        register(metric.clone(), move || {
            for stripe in stripes.copies() {
                if let Some(samples) = stripe.lock().as_ref() {
                    samples.flush();
                }
            }
        });
        StripedHistogram { metric, pending }
    }

    pub(crate) fn observe(&self, value: f64) {
        self.pending.lock_own().get_or_insert_with(|| self.metric.local()).observe(value);
    }
}

#[cfg(test)]
mod tests {
    use prometheus::TextEncoder;

    use super::*;

    #[test]
    fn each_scrape_shows_all_counts_once() {
        let plain = StripedCounter::register("striped_plain", "Test");
        let [used, _] = StripedCounter::register_each(Opts::new("striped_each", "Test"), "kind", ["a", "b"]);
        let seconds = StripedHistogram::register(HistogramOpts::new("striped_seconds", "Test"));
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| {
                    for _ in 0..1000 {
                        plain.inc_by(2);
                        used.inc();
                        seconds.observe(0.5);
                    }
                });
            }
        });
        for _ in 0..2 {
            let text = TextEncoder::new().encode_to_string(&prometheus::gather()).expect("it is valid");
            for wanted in [
                "striped_plain 8000",
                "striped_each{kind=\"a\"} 4000",
                "striped_each{kind=\"b\"} 0",
                "striped_seconds_count 4000",
                "striped_seconds_sum 2000",
            ] {
                assert!(text.lines().any(|line| line == wanted), "{wanted}");
            }
        }
    }
}
