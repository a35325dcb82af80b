//! A service that charges and refunds orders, and keeps both in the database at `DATABASE_URL`.

use std::error::Error;
use std::time::Duration;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use sqlx::PgPool;
use tokio::net::TcpListener;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let db = PgPool::connect(&std::env::var("DATABASE_URL")?).await?;
    let app = Router::new()
        .route("/orders/{order}/charges", post(charge).get(count_charges))
        .route("/orders/{order}/refunds", post(refund))
        .with_state(db);
    Ok(axum::serve(TcpListener::bind("0.0.0.0:8080").await?, app).await?)
}

/// Charges an order, unless an earlier request with the same header `Idempotency-Key` has done so.
async fn charge(State(db): State<PgPool>, Path(order): Path<i32>, headers: HeaderMap) -> Result<(), StatusCode> {
    let key = headers.get("idempotency-key").map(|key| key.to_str()).transpose().or(Err(StatusCode::BAD_REQUEST))?;
    within_a_second(async {
        let mut transaction = db.begin().await?;
        let insert = sqlx::query("INSERT INTO charges VALUES ($1, $2) ON CONFLICT (idempotency_key) DO NOTHING");
        insert.bind(order).bind(key).execute(&mut *transaction).await?;
        // A test can inject a fault here. In production, this line does nothing.
        tumult_marks::point("committing").await;
        transaction.commit().await
    })
    .await
}

/// Returns the number of charges for an order.
async fn count_charges(State(db): State<PgPool>, Path(order): Path<i32>) -> Result<String, StatusCode> {
    let count = sqlx::query_scalar("SELECT count(*) FROM charges WHERE order_id = $1").bind(order);
    within_a_second(count.fetch_one(&db)).await.map(|count: i64| count.to_string())
}

/// Refunds an order, if it has a charge and no refund. With the variable `LOCK_CHARGES`, its refunds wait for each other.
async fn refund(State(db): State<PgPool>, Path(order): Path<i32>) -> Result<StatusCode, StatusCode> {
    within_a_second(async {
        let mut transaction = db.begin().await?;
        if std::env::var_os("LOCK_CHARGES").is_some() {
            let lock = sqlx::query("SELECT FROM charges WHERE order_id = $1 FOR UPDATE");
            lock.bind(order).execute(&mut *transaction).await?;
        }
        let is_due = "SELECT FROM charges WHERE order_id = $1 AND order_id NOT IN (TABLE refunds)";
        if sqlx::query(is_due).bind(order).fetch_optional(&mut *transaction).await?.is_none() {
            return Ok(StatusCode::CONFLICT);
        }
        sqlx::query("INSERT INTO refunds VALUES ($1)").bind(order).execute(&mut *transaction).await?;
        transaction.commit().await.map(|()| StatusCode::CREATED)
    })
    .await
}

/// Answers with 503, which asks the client to try again, if the database fails or is slow.
async fn within_a_second<T>(work: impl Future<Output = sqlx::Result<T>>) -> Result<T, StatusCode> {
    match tokio::time::timeout(Duration::from_secs(1), work).await {
        Ok(Ok(result)) => return Ok(result),
        Ok(Err(error)) => eprintln!("the database has failed: {error}"),
        Err(_) => eprintln!("the database has not answered in time"),
    }
    Err(StatusCode::SERVICE_UNAVAILABLE)
}
