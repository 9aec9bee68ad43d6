//! Encrypted column values.

use base::store::Sealed;
use base::testing::Key;

#[test]
fn a_value_opens_only_unchanged_and_with_its_key() {
    let key = Key::new(&[1; 32]);
    let other = Key::new(&[2; 32]);
    let sealed = key.seal("Zoë 李");
    assert_eq!(key.open(&sealed).as_deref(), Some("Zoë 李"));
    assert_ne!(sealed.0, key.seal("Zoë 李").0);
    assert_eq!(other.open(&Sealed(sealed.0.replace(&key.prefix, &other.prefix))), None);
    for index in 0..sealed.0.len() {
        let mut changed = sealed.0.clone();
        let digit = if changed[index..].starts_with('A') { "B" } else { "A" };
        changed.replace_range(index..=index, digit);
        assert_eq!(key.open(&Sealed(changed)), None);
        assert_eq!(key.open(&Sealed(sealed.0[..index].to_owned())), None);
    }
}
