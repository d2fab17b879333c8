//! Deletes the users that Clients of deleted namespaces have left.
//!
//! A Client never holds up the deletion of its namespace. If the broker does not answer at that moment, its users stay, with
//! valid passwords.

use std::collections::BTreeSet;

use entente_core::topology::user_names::owner_of;
use futures::future::join_all;

use crate::rabbitmq::{BrokerConnection, BrokerError};

/// Users that are deleted at the same time.
const AT_ONCE: usize = 8;

/// Returns the names of the observed users.
pub fn names(connection: &BrokerConnection) -> Vec<String> {
    connection.users.inspect(|observed| observed.users.keys().cloned().collect())
}

/// Deletes those of `users` whose namespace does not exist. `namespaces` must have been read after `users`.
pub async fn delete(
    connection: &BrokerConnection,
    mut users: Vec<String>,
    namespaces: &BTreeSet<String>,
) -> Result<(), BrokerError> {
    users.retain(|user| owner_of(user).is_some_and(|(namespace, ..)| !namespaces.contains(namespace)));
    let mut outcome = Ok(());
    for some in users.chunks(AT_ONCE) {
        // A failure cancels none of the others: the connections of a deleted user must be closed.
        for result in join_all(some.iter().map(|user| connection.delete_own_users(vec![user.clone()]))).await {
            match result {
                Err(error) if error.is_outage() => return Err(error),
                result => outcome = outcome.and(result),
            }
        }
    }
    outcome
}

#[cfg(test)]
mod tests {
    use entente_core::client::password_hash::PasswordHash;
    use entente_core::client::users::UserAction;
    use entente_core::topology::virtual_host::owner_tag;

    use super::*;
    use crate::rabbitmq::connection::tests::connection;

    #[tokio::test]
    async fn i2_only_own_users_of_deleted_namespaces_are_deleted() {
        let (broker, connection) = connection();
        let own = owner_tag(&connection.uid);
        let put = |user: &str, tag: &str| {
            let (user, password_hash) = (user.to_owned(), PasswordHash::new("h".to_owned()));
            broker.tamper_users(|users| users.apply(&UserAction::Put { user, password_hash, tags: [tag.to_owned()].into() }));
        };
        for (user, tag) in [("gone.web.1", own.as_str()), ("shop.web.1", &own), ("gone.foreign.1", "other"), ("admin", &own)] {
            put(user, tag);
        }
        connection.refresh_users().await.unwrap();
        let before = names(&connection);
        put("newer.web.1", &own);
        connection.refresh_users().await.unwrap();
        delete(&connection, before, &["shop".to_owned()].into()).await.unwrap();
        connection.refresh_users().await.unwrap();
        assert_eq!(names(&connection), ["admin", "gone.foreign.1", "newer.web.1", "shop.web.1"]);
    }
}
