//! `Pool::get` times out, although the pool has an idle connection.
//!
//! bb8 0.8.1, fixed in 0.8.3: <https://github.com/djc/bb8/issues/122>

struct Manager;

#[async_trait::async_trait]
impl bb8::ManageConnection for Manager {
    type Connection = ();
    type Error = ();

    async fn connect(&self) -> Result<(), ()> {
        Ok(())
    }

    async fn is_valid(&self, _: &mut ()) -> Result<(), ()> {
        Ok(())
    }

    fn has_broken(&self, _: &mut ()) -> bool {
        false
    }
}

async fn round() {
    let timeout = std::time::Duration::from_secs(5);
    let builder = bb8::Pool::builder().max_size(1).min_idle(Some(1)).connection_timeout(timeout);
    let pool = builder.build(Manager).await.unwrap();
    let users = [0; 3].map(|_| {
        let pool = pool.clone();
        tokio::spawn(async move { pool.get().await.is_ok() })
    });
    for user in users {
        assert!(user.await.unwrap(), "a user gets no connection");
    }
}

tests!(tasks);
