"""Keeps the messages of each chat in a session of the Agents SDK. It calls no model."""

from agents.extensions.memory import SQLAlchemySession
from fastapi import FastAPI
from sqlalchemy.ext.asyncio import create_async_engine

app = FastAPI()
engine = create_async_engine("sqlite+aiosqlite:///chats.db")


@app.post("/chats/{chat}")
async def add_message(chat: str, text: str) -> dict:
    await SQLAlchemySession(chat, engine=engine, create_tables=True).add_items([{"role": "user", "content": text}])
    return {}


@app.get("/chats/{chat}")
async def messages(chat: str) -> list:
    return await SQLAlchemySession(chat, engine=engine, create_tables=True).get_items()
