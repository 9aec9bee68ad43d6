//! A bounded in-memory cache whose concurrent misses share one load.
//!
//! All caches use one instantiation of moka, which is slow to compile for each key and value type.

use std::any::Any;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;

use crate::boxed;
use crate::error::Result;

type Value = Arc<dyn Any + Send + Sync>;

#[derive(Clone)]
pub struct Cache<V>(Untyped, PhantomData<V>);

impl<V: Clone + Send + Sync + 'static> Cache<V> {
    pub fn new(max_entries: u64, ttl: Option<Duration>) -> Self {
        Self::weighted(max_entries, ttl, |_| 1)
    }

    pub fn weighted(max_weight: u64, ttl: Option<Duration>, weight: fn(&V) -> u32) -> Self {
        Self(Untyped::new(max_weight, ttl, Box::new(move |it| weight(typed(it)))), PhantomData)
    }

    pub async fn get(&self, key: &str) -> Option<V> {
        let value = match self.0.try_get(key) {
            Some(value) => value,
            None => self.0.get(key).await,
        };
        value.as_ref().map(typed).cloned()
    }

    /// Errors are shared with concurrent callers, and not cached.
    pub async fn get_or_load(
        &self,
        key: &str,
        load: impl Future<Output = Result<V>> + Send,
    ) -> Result<V> {
        // A hit does not box `load`, which can be large.
        if let Some(value) = self.get(key).await {
            return Ok(value);
        }
        let load = Box::pin(async move { Ok(Arc::new(load.await?) as Value) });
        Ok(typed::<V>(&self.0.load(key, load).await?).clone())
    }

    pub fn contains_key(&self, key: &str) -> bool {
        self.0.contains_key(key)
    }

    pub async fn insert(&self, key: String, value: V) {
        self.0.insert(key, Arc::new(value)).await;
    }

    pub async fn invalidate(&self, key: &str) {
        self.0.invalidate(key).await;
    }

    pub fn invalidate_all(&self) {
        self.0.0.invalidate_all();
    }
}

fn typed<V: 'static>(value: &Value) -> &V {
    value.downcast_ref().expect("a cache holds values of one type")
}

#[derive(Clone)]
struct Untyped(moka::future::Cache<String, Value>);

impl Untyped {
    fn new(
        max_weight: u64,
        ttl: Option<Duration>,
        weight: Box<dyn Fn(&Value) -> u32 + Send + Sync>,
    ) -> Self {
        let mut builder = moka::future::Cache::builder().max_capacity(max_weight);
        if let Some(ttl) = ttl {
            builder = builder.time_to_live(ttl);
        }
        Self(builder.weigher(move |_, value| weight(value)).build())
    }

    fn contains_key(&self, key: &str) -> bool {
        self.0.contains_key(key)
    }

    /// A lookup that allocates nothing. `None` in the rare case that it would have to wait.
    fn try_get(&self, key: &str) -> Option<Option<Value>> {
        self.0.get(key).now_or_never()
    }

    #[boxed]
    async fn get(&self, key: &str) -> Option<Value> {
        self.0.get(key).await
    }

    fn load<'a>(
        &'a self,
        key: &'a str,
        load: BoxFuture<'a, Result<Value>>,
    ) -> BoxFuture<'a, Result<Value>> {
        Box::pin(futures::TryFutureExt::err_into(self.0.try_get_with_by_ref(key, load)))
    }

    #[boxed]
    async fn insert(&self, key: String, value: Value) {
        self.0.insert(key, value).await;
    }

    #[boxed]
    async fn invalidate(&self, key: &str) {
        self.0.invalidate(key).await;
    }
}
