import os

import imroute
from openai import AsyncOpenAI

client = imroute.AsyncClient(os.environ["IMROUTE_NODES"], os.getenv("IMROUTE_KEY"))
model = AsyncOpenAI(max_retries=0)
MODEL = os.environ["MODEL"]


async def reply(question: imroute.Question, answer: imroute.Answer) -> None:
    messages = await question.prompt(system="Be brief.")
    chunks = await model.chat.completions.create(model=MODEL, messages=messages, stream=True)
    finish = None
    async with chunks:
        async for chunk in chunks:
            for choice in chunk.choices:
                answer.write(choice.delta.content or "")
                finish = choice.finish_reason or finish
    if finish != "stop":
        raise RuntimeError(f"the model did not finish: {finish}")


imroute.Worker(client, reply).run()
