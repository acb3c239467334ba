//! Statistics over rounds: median, spread and paired ratios.

use serde::Serialize;

/// One measured value per round, for one system.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Series {
    /// The values in the order of measurement.
    pub values: Vec<f64>,
}

impl Series {
    /// Returns the median, or zero if the series is empty.
    #[must_use]
    pub fn median(&self) -> f64 {
        let mut sorted = self.values.clone();
        sorted.sort_by(f64::total_cmp);
        match sorted.len() {
            0 => 0.0,
            n if n % 2 == 1 => sorted[n / 2],
            n => (sorted[n / 2 - 1] + sorted[n / 2]) / 2.0,
        }
    }

    /// Returns the percentile `share` (0 to 1) by nearest rank, or zero if the series is empty.
    pub(crate) fn percentile(&self, share: f64) -> f64 {
        let mut sorted = self.values.clone();
        sorted.sort_by(f64::total_cmp);
        let rank = (sorted.len() as f64 * share).ceil() as usize;
        sorted.get(rank.saturating_sub(1)).copied().unwrap_or_default()
    }

    /// Returns (highest - lowest) / median, a measure of noise.
    #[must_use]
    pub fn spread(&self) -> f64 {
        let low = self.values.iter().copied().fold(f64::INFINITY, f64::min);
        let high = self.values.iter().copied().fold(0.0, f64::max);
        let median = self.median();
        if median > 0.0 { (high - low) / median } else { 0.0 }
    }
}

/// Converts a duration to milliseconds.
pub(crate) fn ms(time: std::time::Duration) -> f64 {
    time.as_secs_f64() * 1e3
}

/// Returns the median of the per-round ratios `ours / theirs`.
#[must_use]
pub fn paired_ratio(ours: &Series, theirs: &Series) -> f64 {
    let pairs = ours.values.iter().zip(&theirs.values).filter(|(_, b)| **b > 0.0);
    Series { values: pairs.map(|(a, b)| a / b).collect() }.median()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn medians_spread_and_ratios() {
        let a = Series { values: vec![30.0, 10.0, 20.0] };
        let b = Series { values: vec![10.0, 10.0, 10.0] };
        assert_eq!(a.median(), 20.0);
        assert_eq!([0.0, 0.5, 0.99].map(|share| a.percentile(share)), [10.0, 20.0, 30.0]);
        assert_eq!(a.spread(), 1.0);
        assert_eq!(paired_ratio(&a, &b), 2.0);
        assert_eq!(Series { values: vec![1.0, 3.0] }.median(), 2.0);
        assert_eq!(Series::default().median(), 0.0);
    }
}
