FROM python:3.13-slim
RUN pip install psycopg2-binary
COPY shop.py /
ENTRYPOINT ["python3", "/shop.py"]
