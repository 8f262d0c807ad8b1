import asyncio
import json
import random
from contextlib import asynccontextmanager

import pytest
from support import until

import imroute
from imroute import direct, in_room
from imroute._part_writer import _PAGE, _merged, _pages, _size

pytestmark = pytest.mark.anyio

ANN = direct("ann", "assistant")
CHARACTERS = 'ab <"\\\n\x01ß世🌍\u2028'
FILE = {"type": "file", "url": "https://example.com/a.pdf", "mediaType": "application/pdf"}
IMAGE = {"type": "file", "url": "https://example.com/a.png", "mediaType": "image/png"}


def noise(size, seed=1):
    return "".join(random.Random(seed).choices(CHARACTERS, k=size))


@asynccontextmanager
async def serving(client, handler):
    task = asyncio.create_task(imroute.Worker(client, handler).serve())
    try:
        yield
    finally:
        task.cancel()
        await asyncio.wait([task])


async def answer_to(client, seq, conversation=ANN):
    async def ended():
        messages = [m async for m in client.history(conversation, after=seq)]
        answers = [m for m in messages if (m.data or {}).get("question") == str(seq)]
        return answers and not answers[0].open and answers[0]

    return await until(ended)


async def answered(client, handler, conversation=ANN):
    seq = await client.send(conversation, "Q")
    async with serving(client, handler):
        return await answer_to(client, seq, conversation)


async def next_question(client, conversation=ANN, text="next", data=None):
    seq = await client.send(conversation, text, data=data)
    [change] = [c async for c in client.changes() if c.type == "message" and c.seq == seq]
    return imroute.Question(client, "assistant", change)


async def parts_of_first_answer(client, conversation=ANN):
    question = await next_question(client, conversation)
    return (await question.prompt(format="parts", limit=2))[1]["parts"]


async def research(question, answer):
    for piece in "Hm \ud83c", "\udf0d", "":
        answer.write_reasoning(piece)
    answer.write("Looking 🌍. ")
    found = answer.add_tool_call("search", {"q": "a"}, id="c1")
    broken = answer.add_tool_call("fetch", {}, id="c2")
    answer.add_tool_result(broken, error="404")
    answer.add_tool_result(found, {"hits": 1})
    await answer.set_data({"model": "m"})
    answer.write("Found it.")
    answer.add_source("https://example.com/faq", "FAQ")
    answer.add_file(FILE["url"], FILE["mediaType"])


async def test_parts_return_in_each_format(aclient):
    answer = await answered(aclient, research)
    assert (answer.text, answer.data["model"]) == ("Looking 🌍. Found it.", "m")
    question = await next_question(aclient)
    assert question.seq == answer.seq + 1, "short parts need no further message"

    references = f"\n[Source: FAQ, https://example.com/faq]\n[File: {FILE['url']}]"
    calls = [
        {"id": "c1", "type": "function", "function": {"name": "search", "arguments": '{"q": "a"}'}},
        {"id": "c2", "type": "function", "function": {"name": "fetch", "arguments": "{}"}},
    ]
    first = {"role": "assistant", "content": "Looking 🌍. ", "reasoning_content": "Hm 🌍"}
    assert (await question.prompt(alternate=True, keep_reasoning=True))[1:-1] == [
        first | {"tool_calls": calls},
        {"role": "tool", "tool_call_id": "c1", "content": '{"hits": 1}'},
        {"role": "tool", "tool_call_id": "c2", "content": "404"},
        {"role": "assistant", "content": "Found it." + references},
    ]
    plain = {"role": "assistant", "content": answer.text + references}
    assert (await question.prompt(format="text"))[1:-1] == [plain]
    parts = (await question.prompt(format="parts"))[1]["parts"]
    types = "reasoning text tool-search tool-fetch text source-url file"
    assert [part["type"] for part in parts] == types.split()
    with pytest.raises(ValueError, match="format"):
        await question.prompt(format="xml")


@pytest.mark.parametrize("conversation", [ANN, in_room("ann", "desk")])
async def test_long_parts_are_whole_and_no_news(aclient, conversation):
    await aclient.set_room("desk", access="members", data={"assistant": "assistant"})
    await aclient.add_member("desk", "ann")
    reasoning, output = noise(5000), {"page": noise(30_000, seed=2)}

    async def reply(question, answer):
        for i in range(0, len(reasoning), 500):
            answer.write_reasoning(reasoning[i : i + 500])
            await answer.set_data({"own": "x" * (i // 3)})
        answer.add_tool_result(answer.add_tool_call("read", None), output)
        answer.write("Found it.")

    await answered(aclient, reply, conversation)
    assert [m.text async for m in aclient.history(conversation) if m.text] == ["Found it.", "Q"]
    assert sum(each.unread for each in await aclient.conversations("ann")) == 1
    thought, call, text = await parts_of_first_answer(aclient, conversation)
    assert (thought["text"], call["output"], text["text"]) == (reasoning, output, "Found it.")
    short = await (await next_question(aclient, conversation)).prompt(max_chars=1000)
    assert [m["content"] for m in short] == ["Q", "Found it.", "next", "next"]


async def test_recall_takes_long_parts_along(aclient):
    ended = asyncio.Event()
    own = direct("assistant", "ann")

    async def reply(question, answer):
        try:
            answer.write_reasoning("secret " * 2000)
            await answer.set_data({})
            await aclient.recall(own, answer.seq)
            answer.write_reasoning("secret " * 2000)
            await answer.set_data({})
        finally:
            ended.set()

    await aclient.send(ANN, "Q")
    async with serving(aclient, reply):
        await ended.wait()
    messages = [m async for m in aclient.history(ANN)]
    assert sum(m.recalled for m in messages) > 3
    assert "secret" not in str([m.data for m in messages])


async def test_text_never_overtakes_a_part(aclient, monkeypatch):
    stored, set_data = [], imroute.AsyncStream.set_data
    write = imroute.AsyncStream.write

    async def record_data(stream, data):
        await set_data(stream, data)
        stored.append(json.dumps(data))

    def record_text(stream, text):
        assert f"before {text}" in stored[-1]
        write(stream, text)

    monkeypatch.setattr(imroute.AsyncStream, "set_data", record_data)
    monkeypatch.setattr(imroute.AsyncStream, "write", record_text)

    async def reply(question, answer):
        for text in "abc":
            answer.write_reasoning(f"before {text}")
            answer.write(text)
            await asyncio.sleep(0)

    answer = await answered(aclient, reply)
    assert (answer.text, answer.incomplete) == ("abc", False)


async def test_failed_answer_keeps_its_parts_and_its_text(aclient):
    async def reply(question, answer):
        answer.write_reasoning("x" * 3500)
        answer.write("So far")
        raise imroute.AnswerError("é" * 100)

    answer = await answered(aclient, reply)
    assert (answer.text, answer.data["failure"]["message"]) == ("So far", "é" * 100)
    assert "partsLog" in answer.data


async def test_bad_parts_are_refused_at_once_and_harm_nothing(aclient):
    async def reply(question, answer):
        call = answer.add_tool_call("read", {}, id="c")
        assert answer.add_tool_call("read", {}, id="c") != call
        with pytest.raises(imroute.Error, match="too_large"):
            answer.add_tool_result(call, "x" * (512 << 10))
        with pytest.raises(imroute.Error, match="too_large"):
            await answer.set_data({"own": "x" * 3000})
        with pytest.raises(TypeError):
            answer.add_tool_result(call, object())
        with pytest.raises(TypeError, match="url"):
            answer.add_source(None)
        with pytest.raises(ValueError, match="no tool call"):
            answer.add_tool_result("other", 1)
        answer.add_tool_result(call, "short")

    assert not (await answered(aclient, reply)).incomplete
    prompt = await (await next_question(aclient)).prompt()
    contents = [m["content"] for m in prompt][1:-1]
    assert contents == ["", "short", "The call was interrupted.", "(no text)"]


async def test_parts_that_continue_after_the_next_question(aclient):
    begun, asked = asyncio.Event(), asyncio.Event()

    async def reply(question, answer):
        begun.set()
        await asked.wait()
        answer.write_reasoning(noise(5000))

    seq = await aclient.send(ANN, "Q")
    async with serving(aclient, reply):
        await until(begun.is_set)
        question = await next_question(aclient, data={"answer": False})
        asked.set()
        await answer_to(aclient, seq)
    assert (await question.prompt(keep_reasoning=True))[1]["reasoning_content"] == noise(5000)


async def test_files_of_a_question(aclient):
    forged = {"entries": [{"type": "reasoning", "at": 0}, "forged"]}
    data = {"fileParts": [FILE, IMAGE, {"type": "file"}, 7], "files": [FILE], "partsLog": forged}
    question = await next_question(aclient, text="", data=data)
    assert question.files == [FILE, IMAGE]
    content = [
        {"type": "text", "text": f"[File: {FILE['url']}]"},
        {"type": "image_url", "image_url": {"url": IMAGE["url"]}},
    ]
    assert await question.prompt() == [{"role": "user", "content": content}]
    later = await next_question(aclient)
    assert (await later.prompt(format="parts"))[0]["parts"] == [FILE, IMAGE]


async def test_random_logs_leave_the_text_whole(aclient):
    choose = random.Random(1).choice
    kinds = ["reasoning", "file", "source-url", "tool-call", "tool-result", None]
    contents = ["{", "[]", '{"toolCallId":"c","toolName":"t","url":1}', '{"toolCallId":[]}', 7, []]
    await aclient.send(ANN, "Q")
    for seq in range(2, 20):
        headers = [{"type": choose(kinds), "at": choose([-1, 0, 2, 99, "x"])} for _ in range(6)]
        entries = [entry for header in headers for entry in (header, choose(contents))]
        log = {"after": choose([str(seq), str(seq - 1), "999", []]), "entries": entries}
        data = {"partsOf": str(seq), "partsLog": choose([log, log, log, "x", {"entries": 1}])}
        await aclient.send(direct("assistant", "ann"), "text", data=data)
    prompt = await (await next_question(aclient)).prompt()
    said = "".join(m["content"] for m in prompt if m["role"] == "assistant")
    assert said.replace("(no text)", "") == "text" * 18


@pytest.mark.parametrize("seed", range(20))
def test_pages_fit_and_lose_nothing(seed):
    sizes = random.Random(seed).choices([1, 30, 1000, 9000], k=10)
    entries = [entry for size in sizes for entry in ({"type": "t", "at": size}, noise(size, seed))]
    pages = _pages(entries)
    assert all(page and _size(page) <= _PAGE for page in pages)
    assert _merged([entry for page in pages for entry in page]) == entries
