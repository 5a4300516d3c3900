//! Tests reading through layers of rows that are not stored yet.

use std::collections::BTreeMap;

use super::*;
use crate::storage::state::database::rows::Rows;
use crate::storage::state::database::staged::Tables;

#[test]
fn scan_equals_a_table_with_the_layers_applied() {
    let disk = Disk::new();
    let generation = disk.store.live().generation;
    for seed in 0..500 {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let mut key = || [random.random_range(0..3), random.random_range(0..4)];
        let stored: BTreeMap<_, _> = (0..5).map(|_| (key(), 0)).collect();
        let (mut expected, mut layers) = (stored.clone(), [(); 3].map(|()| Rows::default()));
        for value in 1..=12 {
            let (layer, key) = (&mut layers[usize::from(value - 1) / 4], key());
            if value % 3 == 0 {
                layer.delete(Table::Alias, &key);
                expected.remove(&key);
            } else {
                layer.put_value(Table::Alias, &key, &[value]);
                expected.insert(key, value);
            }
        }
        let [oldest, older, top] = layers;
        let mut tables = Tables::over(&generation, vec![&oldest, &older]);
        tables.rows = top;
        let from = key();
        let rows = |all: &BTreeMap<[u8; 2], u8>| -> Vec<(Box<[u8]>, _)> {
            let in_range = all.range(from..=[from[0], u8::MAX]);
            in_range.map(|(key, value)| (key[..].into(), [*value].into())).collect()
        };
        let found = tables.scan(Table::Alias, (&from[..1], &from), rows(&stored).into_iter().map(Ok));
        assert_eq!(found.map(Result::unwrap).collect::<Vec<_>>(), rows(&expected), "seed {seed}");
    }
}
