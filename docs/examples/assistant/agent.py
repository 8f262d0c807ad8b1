import json
import os
from pathlib import Path
from typing import Any

import imroute
import openai
from openai.types.chat import ParsedFunctionToolCall

client = imroute.AsyncClient(os.environ["IMROUTE_NODES"], os.getenv("IMROUTE_KEY"))
model = openai.AsyncOpenAI(max_retries=5)
MODEL = os.environ["MODEL"]
URL = {"type": "object", "properties": {"url": {"type": "string"}}, "required": ["url"]}
READ = {"name": "read_file", "description": "Returns the text of a file.", "parameters": URL}
TOOLS: Any = [{"type": "function", "function": READ}]


def run_tool(answer: imroute.Answer, call: ParsedFunctionToolCall) -> str:
    arguments = json.loads(call.function.arguments)
    call_id = answer.add_tool_call(call.function.name, arguments, id=call.id)
    try:
        text = Path("static", Path(arguments["url"]).name).read_text("utf-8")
    except KeyError, OSError:
        answer.add_tool_result(call_id, error="There is no such file.")
        return "There is no such file."
    answer.add_tool_result(call_id, text)
    answer.add_source(arguments["url"], "The attached file")
    return text


async def reply(question: imroute.Question, answer: imroute.Answer) -> None:
    messages = await question.prompt(
        system="Be brief.", max_chars=30_000, alternate=True, keep_failed=False
    )
    for _ in range(10):
        request = model.chat.completions.stream(model=MODEL, messages=messages, tools=TOOLS)
        async with request as events:
            async for event in events:
                for choice in event.chunk.choices if event.type == "chunk" else []:
                    delta: Any = choice.delta.to_dict()
                    reasoning = delta.get("reasoning") or delta.get("reasoning_content")
                    answer.write_reasoning(reasoning or "")
                    answer.write(delta.get("content") or "")
        step = events.current_completion_snapshot.choices[0]
        if not step.message.tool_calls:
            break
        fields: Any = {"id": True, "type": True, "function": {"name", "arguments"}}
        calls = [call.model_dump(include=fields) for call in step.message.tool_calls]
        messages.append({"role": "assistant", "content": step.message.content, "tool_calls": calls})
        for call in step.message.tool_calls:
            result = run_tool(answer, call)
            messages.append({"role": "tool", "tool_call_id": call.id, "content": result})
    if step.finish_reason != "stop":
        raise imroute.AnswerError("The model did not finish its answer.")


imroute.Worker(client, reply).run()
