//! A process-wide cache of compiled rules, shared by all sites with the same rules.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError, Weak},
};

use ringtail_analytics::{CompiledRules, RuleSetError};

/// Keyed by the encoded rules. Compiling is slow and the result can take megabytes, and one rule file often applies to
/// many sites.
static CACHE: Mutex<Option<HashMap<Vec<u8>, Weak<CompiledRules>>>> = Mutex::new(None);

/// Returns the compiled form of encoded rules, which stays cached while it is in use. Returns `None` for empty input.
pub(crate) fn shared_rules(encoded: &[u8]) -> Result<Option<Arc<CompiledRules>>, RuleSetError> {
    if encoded.is_empty() {
        return Ok(None);
    }
    let cached = with_cache(|cached| cached.get(encoded).and_then(Weak::upgrade));
    if cached.is_some() {
        return Ok(cached);
    }
    // Compile outside the lock. If two sites compile the same rules, only one result is kept.
    let Some(rules) = CompiledRules::decode(encoded)?.map(Arc::new) else {
        return Ok(None);
    };
    Ok(Some(with_cache(|cached| {
        cached.retain(|_, rules| rules.strong_count() > 0);
        match cached.get(encoded).and_then(Weak::upgrade) {
            Some(earlier) => earlier,
            None => {
                cached.insert(encoded.to_vec(), Arc::downgrade(&rules));
                rules
            }
        }
    })))
}

fn with_cache<T>(run: impl FnOnce(&mut HashMap<Vec<u8>, Weak<CompiledRules>>) -> T) -> T {
    let mut cached = CACHE.lock().unwrap_or_else(PoisonError::into_inner);
    run(cached.get_or_insert_default())
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use ringtail_analytics::{PageRewrite, RuleSet};

    use super::*;

    fn encoded(prefix: &str) -> Vec<u8> {
        let rules = RuleSet {
            pages: vec![PageRewrite::DropPrefix(prefix.to_owned())],
            ..RuleSet::default()
        };
        rules.encode().unwrap()
    }

    #[test]
    fn equal_rules_are_compiled_once_and_dropped_with_their_last_user() {
        let first = shared_rules(&encoded("/one")).unwrap().unwrap();
        let again = shared_rules(&encoded("/one")).unwrap().unwrap();
        let other = shared_rules(&encoded("/other")).unwrap().unwrap();
        assert!(Arc::ptr_eq(&first, &again));
        assert!(!Arc::ptr_eq(&first, &other));
        let weak = Arc::downgrade(&first);
        drop((first, again));
        assert!(weak.upgrade().is_none());
        shared_rules(&encoded("/one")).unwrap().unwrap();
    }

    #[test]
    fn empty_input_means_no_rules_and_invalid_input_is_an_error() {
        assert!(shared_rules(&[]).unwrap().is_none());
        assert!(shared_rules(&[1, 2, 3]).is_err());
        assert!(matches!(
            shared_rules(&[99]),
            Err(RuleSetError::Newer { found: 99, .. })
        ));
    }
}
