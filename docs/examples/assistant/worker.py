import os

import imroute
import openai

client = imroute.AsyncClient(os.environ["IMROUTE_NODES"], os.getenv("IMROUTE_KEY"))
model = openai.AsyncOpenAI(max_retries=5)
MODEL = os.environ["MODEL"]


async def reply(question: imroute.Question, answer: imroute.Answer) -> None:
    messages = await question.prompt(
        system="Be brief.", max_chars=30_000, alternate=True, keep_failed=False
    )
    try:
        chunks = await model.chat.completions.create(model=MODEL, messages=messages, stream=True)
    except openai.RateLimitError as error:
        raise imroute.AnswerError("The model is busy. Try again in a minute.") from error
    except openai.BadRequestError as error:
        raise imroute.AnswerError("The model refused the question. Is it too long?") from error
    finish = None
    async with chunks:
        async for chunk in chunks:
            for choice in chunk.choices:
                answer.write(choice.delta.content or "")
                finish = choice.finish_reason or finish
    if finish != "stop":
        raise imroute.AnswerError("The model did not finish its answer.")


imroute.Worker(client, reply, repeat=True).run()  # reply has no side effects
