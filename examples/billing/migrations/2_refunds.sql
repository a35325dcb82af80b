CREATE TABLE refunds (order_id integer NOT NULL);
