CREATE TABLE orders (id serial PRIMARY KEY);
CREATE TABLE jobs (order_id int REFERENCES orders);
CREATE TABLE shipments (order_id int REFERENCES orders);
