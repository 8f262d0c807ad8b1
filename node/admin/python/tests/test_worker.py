import asyncio
from collections import Counter
from contextlib import AsyncExitStack
from datetime import timedelta

import httpx
import pytest
from conftest import KEY
from support import until

import imroute
from imroute import direct, in_room
from imroute._nodes import Nodes

pytestmark = pytest.mark.anyio

ANN = direct("ann", "assistant")


class Pool:
    """Workers that echo each question. "slow" waits for `proceed`, and "fail" raises."""

    def __init__(self, client):
        self.client = client
        self.calls, self.cancelled, self.prompts, self.tasks = [], [], {}, []
        self.proceed = asyncio.Event()

    def start(self, **options):
        worker = imroute.Worker(self.client, self.reply, **options)
        self.tasks.append(asyncio.create_task(worker.serve()))
        return worker, self.tasks[-1]

    async def reply(self, question, answer):
        answer.write(f"re {question.text}")
        self.prompts[question.text] = [each["content"] for each in await question.prompt()]
        self.calls.append(question.text)
        if question.text == "fail":
            raise RuntimeError("the model has died")
        if question.text == "slow":
            try:
                await self.proceed.wait()
            except asyncio.CancelledError:
                self.cancelled.append(question.text)
                raise
            await answer.set_data({"sources": []})

    async def answers(self):
        return [change async for change in self.client.changes() if change.type == "end"]

    async def settled(self):
        """Waits until the cursor has passed all messages, and returns the answers."""
        last = max([c.at async for c in self.client.changes() if c.type == "message"])

        async def passed():
            return (await self.client.cursor("assistant") or 0) >= last

        await until(passed)
        return await self.answers()

    async def ask(self, text, **options):
        seq = await self.client.send(ANN, text, **options)
        await self.settled()
        return seq


@pytest.fixture
async def pool(aclient, monkeypatch):
    monkeypatch.setattr("imroute._worker._SAVE_INTERVAL", 0.05)
    pool = Pool(aclient)
    yield pool
    for task in pool.tasks:
        task.cancel()
    for result in await asyncio.gather(*pool.tasks, return_exceptions=True):
        assert not isinstance(result, Exception)


async def test_each_waiting_question_gets_one_answer(aclient, pool, monkeypatch):
    monkeypatch.setattr("imroute._backlog._MAX_PENDING", 8)
    monkeypatch.setattr("imroute._worker._RECHECK", 0.2)
    for room in "abcde":
        await aclient.set_room(room, access="members", data={"assistant": "assistant"})
    questions = [room + n for room in "abcde" for n in "1234"]
    await asyncio.gather(*(aclient.send(in_room("ann", q[0]), q) for q in questions))
    for _ in range(3):
        pool.start(repeat=True, concurrency=3)
    answers = await pool.settled()
    assert sorted((a.to, a.text) for a in answers) == [(q[0], f"re {q}") for q in questions]
    # A machine that stalls for 7 s makes an author silent, so a successor may begin again.
    assert sorted(set(pool.calls)) == questions
    assert len(pool.calls) <= sum(a.data.get("workerAttempt", 1) for a in answers)


async def test_what_is_no_question(aclient, pool):
    await aclient.send(direct("ann", "bob"), "to somebody else")
    await aclient.send(in_room("ann", "lobby"), "in another room")
    await aclient.send(ANN, "a remark", data={"answer": False})
    await aclient.recall(ANN, await aclient.send(ANN, "recalled"))
    await (await aclient.stream(direct("other-bot", "assistant"))).end()
    await aclient.send(ANN, "odd", data={"replaces": "²", "question": [1]})
    await aclient.send(ANN, "odder", data=[7])
    pool.start()
    await pool.settled()
    assert sorted(pool.calls) == ["odd", "odder"]


async def test_deploy_cuts_off_nothing(aclient, pool):
    old, serving = pool.start()
    seq = await aclient.send(ANN, "slow")
    await until(lambda: pool.calls)
    old.stop()
    await aclient.send(ANN, "next")
    pool.start()
    await until(pool.answers)
    assert not serving.done()
    pool.proceed.set()
    await until(serving.done)
    answers = await pool.settled()
    assert [(a.text, a.incomplete) for a in answers] == [("re next", False), ("re slow", False)]
    assert answers[1].data == {"question": str(seq), "sources": []}
    assert pool.calls == ["slow", "next"]


async def test_cursor_stays_before_the_answer_of_a_dead_worker(aclient, pool):
    _, doomed = pool.start(repeat=True)
    await aclient.send(ANN, "slow")
    await until(lambda: pool.calls)
    await aclient.send(ANN, "quick")
    await until(pool.answers)
    doomed.cancel()
    await until(doomed.done)
    pool.proceed.set()
    pool.start(repeat=True)
    assert [a.text for a in await pool.settled()] == ["re quick", "re slow"]
    assert pool.calls == ["slow", "quick", "slow"]


async def test_attempts_are_counted_across_workers(aclient, pool):
    attempts = []

    async def reply(question, answer):
        await answer.set_data({"step": 1})
        attempts.append(question.attempt)
        await pool.proceed.wait()

    pool.reply = reply
    seq = await aclient.send(ANN, "deadly")
    for attempt in 1, 2:
        _, doomed = pool.start(repeat=True, attempts=2)
        await until(lambda want=attempt: len(attempts) == want)
        doomed.cancel()
        await until(doomed.done)
    pool.start(repeat=True, attempts=2)
    [answer] = await pool.settled()
    assert (attempts, answer.incomplete) == ([1, 2], True)
    assert (answer.data["question"], answer.data["failure"]["reason"]) == (str(seq), "crashed")


async def test_without_repeat_no_worker_takes_over(aclient, pool):
    async def has_text():
        return "re slow" in [message.text async for message in aclient.history(ANN)]

    _, doomed = pool.start()
    await aclient.send(ANN, "slow")
    await until(lambda: pool.calls)
    await until(has_text)
    doomed.cancel()
    await until(doomed.done)
    pool.start()
    await pool.settled()
    [answer] = await until(pool.answers)
    assert (answer.text, answer.incomplete) == ("re slow", True)
    pool.start()
    await pool.ask("next")
    assert pool.calls == ["slow", "next"]


async def test_without_repeat_a_delayed_claim_calls_no_handler(aclient, pool, monkeypatch):
    open_stream, delayed = aclient.stream, asyncio.Event()

    async def has_stalled():
        return any([change.type == "stalled" async for change in aclient.changes()])

    async def delay_the_first(*args, **options):
        if not delayed.is_set():
            delayed.set()
            await until(has_stalled)
        return await open_stream(*args, **options)

    monkeypatch.setattr(aclient, "stream", delay_the_first)
    await aclient.send(ANN, "slow")
    pool.start()
    await until(delayed.is_set)
    _, doomed = pool.start()
    await until(lambda: pool.calls)
    doomed.cancel()
    await until(doomed.done)
    pool.proceed.set()
    [answer] = await until(pool.answers)
    assert pool.calls == ["slow"]
    assert (answer.incomplete, answer.data["failure"]["reason"]) == (True, "crashed")


async def test_one_worker_keeps_the_order(aclient, pool, monkeypatch):
    monkeypatch.setattr("imroute._backlog._MAX_KEPT", 3)
    users = list("fbdcae")
    for user in users:
        await aclient.send(direct(user, "assistant"), user)
    pool.start(concurrency=1)
    await pool.settled()
    assert pool.calls == users


async def test_three_workers_share_a_backlog(aclient, nodes, tenant, monkeypatch):
    rooms, requests, answered = [f"room{i}" for i in range(150)], [], []

    async def ask(room):
        await aclient.set_room(room, data={"assistant": "assistant"})
        await aclient.send(in_room("ann", room), "Well?")

    async def reply(question, answer):
        await question.prompt()
        answer.write("Yes.")
        answered.append(question.room)

    def count(self, url, call, seconds):
        requests.append(call.path.split("/")[2])
        return send(self, url, call, seconds)

    await asyncio.gather(*map(ask, rooms))
    send = Nodes._send
    monkeypatch.setattr(Nodes, "_send", count)
    async with AsyncExitStack() as stack, asyncio.TaskGroup() as group:
        workers = []
        for _ in range(3):
            client = imroute.AsyncClient(nodes, KEY, tenant=tenant, timeout=120)
            workers.append(imroute.Worker(await stack.enter_async_context(client), reply))
            group.create_task(workers[-1].serve())
        await until(lambda: len(answered) >= len(rooms))
        for worker in workers:
            worker.stop()
    assert sorted(answered) == sorted(rooms)
    by_time = ("changes", "cursors")  # a slow machine reads the feed more often
    assert sum(path not in by_time for path in requests) <= 5 * len(rooms), Counter(requests)
    assert "groups" not in requests  # the feed has their data


async def test_rooms_from_before_the_cursor(aclient, pool):
    await aclient.set_room("desk", data={"assistant": "assistant"})
    await aclient.set_room("other", data={"assistant": "another"})
    await aclient.set_cursor("assistant", (await aclient.changes_page("now")).next)
    for room in "desk", "other", "lobby":
        await aclient.send(in_room("ann", room), room)
    pool.start()
    await pool.settled()
    assert pool.calls == ["desk"]


async def test_stop_cancels_the_handler(aclient, pool):
    pool.start()
    seq = await aclient.send(ANN, "slow")
    await until(lambda: pool.calls)
    await aclient.stop(ANN, seq + 1)
    await until(lambda: pool.cancelled)
    assert [a.stopped for a in await pool.settled()] == [True]


async def test_timeout(pool):
    pool.start(timeout=0.1)
    await pool.ask("slow")
    [answer] = await pool.answers()
    assert (answer.incomplete, answer.data["failure"]["reason"]) == (True, "timeout")


@pytest.mark.parametrize(
    ("error", "size", "failure"),
    [
        (RuntimeError("key sk-1"), 1, ("error", "The assistant ran into an error.")),
        (imroute.AnswerError("Busy \ud83d", "rate_limited"), 1, ("rate_limited", "Busy \ufffd")),
        (imroute.AnswerError("界" * 5000), 1, ("error", "界" * 66)),
        (imroute.AnswerError("No space for this."), 4050, None),
    ],
)
async def test_failed_answer_says_why(pool, error, size, failure):
    async def reply(question, answer):
        await answer.set_data({"note": "x" * size})
        answer.write("So far")
        raise error

    pool.reply = reply
    pool.start()
    want = {"question": str(await pool.ask("Well?")), "note": "x" * size}
    if failure:
        want["failure"] = {"reason": failure[0], "message": failure[1]}
    assert [(a.text, a.incomplete, a.data) for a in await pool.answers()] == [
        ("So far", True, want)
    ]


async def test_own_failure_field_stays(pool):
    async def reply(question, answer):
        await answer.set_data({"failure": "quota"})
        answer.write("So far")
        raise RuntimeError

    pool.reply = reply
    pool.start()
    await pool.ask("Well?")
    assert [(a.incomplete, a.data["failure"]) for a in await pool.answers()] == [(True, "quota")]


async def test_prompt_has_no_failed_or_replaced_answers(pool):
    pool.start()
    pool.start()
    await pool.ask("one")
    await pool.ask("fail")
    typo = await pool.ask("tow")
    await pool.ask("two", data={"replaces": str(typo)})
    assert pool.prompts["two"] == ["one", "re one", "fail", "two"]
    assert [a.incomplete for a in await pool.answers()] == [False, True, False, False]
    assert pool.calls == ["one", "fail", "tow", "two"]


@pytest.mark.parametrize(
    ("refusal", "keep_failed", "prompts", "incomplete"),
    [
        (None, None, ["bad|next"], False),
        ("at once", None, ["bad|next", "next"], False),
        ("always", None, ["bad|next", "next"], True),
        ("after text", None, ["bad|next"], True),
        ("after a part", None, ["bad|next"], True),
        ("at once", True, ["bad|next"], True),
        ("always", False, ["next"], True),
    ],
)
async def test_refusal_of_a_failed_question(pool, refusal, keep_failed, prompts, incomplete):
    async def reply(question, answer):
        prompt = "|".join(m["content"] for m in await question.prompt(keep_failed=keep_failed))
        pool.calls.append(prompt)
        if refusal == "after text":
            answer.write("So far")
        if refusal == "after a part":
            answer.add_tool_call("pay", {})
        if prompt == "bad" or refusal == "always" or (refusal and "bad" in prompt):
            raise http_error(400)

    pool.reply = reply
    pool.start(repeat=True)
    await pool.ask("bad")
    await pool.ask("next")
    assert pool.calls == ["bad", *prompts]
    assert [a.incomplete for a in await pool.answers()] == [True, incomplete]


def http_error(status):
    error = RuntimeError(status)
    error.status_code = status
    return error


def error_with(**attributes):
    error = RuntimeError()
    for name, value in attributes.items():
        setattr(error, name, value)
    return error


def explained(cause):
    error = imroute.AnswerError("The model has failed.")
    error.__cause__ = cause
    return error


@pytest.mark.parametrize(
    ("error", "calls"),
    [
        (explained(http_error(400)), 2),
        (http_error(400), 2),
        (error_with(code=400, status="INVALID_ARGUMENT"), 2),
        (error_with(response={"ResponseMetadata": {"HTTPStatusCode": 400}}), 2),
        (error_with(__context__=http_error(413)), 1),
        (KeyError("ticket"), 1),
        (explained(ValueError("400")), 1),
        (http_error(429), 1),
        (http_error(503), 1),
        (TimeoutError(), 1),
        (explained(httpx.ReadTimeout("no answer")), 1),
        (imroute.AnswerError("Too many questions today."), 1),
    ],
)
async def test_only_a_refusal_calls_the_handler_again(pool, error, calls):
    async def reply(question, answer):
        await question.prompt()
        pool.calls.append(question.text)
        raise error

    pool.reply = reply
    pool.start(repeat=True)
    await pool.ask("first")
    await pool.ask("again")
    assert pool.calls == ["first"] + ["again"] * calls


IMAGE = {"type": "file", "url": "https://example.com/a.png", "mediaType": "image/png"}


@pytest.mark.parametrize("refused", ["reasoning_content", "image_url"])
@pytest.mark.parametrize(
    ("error", "keep_failed", "calls", "failed"),
    [
        (http_error(400), None, "abbccddee", ""),
        (error_with(response=httpx.Response(400)), None, "abccddee", "b"),  # may be a tool's
        (http_error(400), False, "abcde", "bc"),
        (ValueError(), None, "abcde", "bc"),
        (ValueError(), True, "abcde", "bcde"),
        (http_error(503), None, "abcde", "bcde"),
    ],
)
async def test_refusal_of_earlier_parts(pool, refused, error, keep_failed, calls, failed):
    async def reply(question, answer):
        *earlier, last = await question.prompt(keep_failed=keep_failed)
        pool.calls.append(question.text)
        if refused in str(earlier):
            raise error
        assert ("image_url" in str(last)) == bool(question.files)
        assert IMAGE["url"] in str([earlier, last])
        answer.write_reasoning("Hm.")
        answer.write("Fine.")

    pool.reply = reply
    pool.start(repeat=True)
    for text in "abcde":
        await pool.ask(text, data={"fileParts": [IMAGE] if text in "ae" else []})
    assert "".join(pool.calls) == calls
    assert [a.incomplete for a in await pool.answers()] == [text in failed for text in "abcde"]


@pytest.mark.parametrize(
    ("refused", "error", "keep_failed", "failed"),
    [
        ("reasoning_content", http_error(400), None, "b"),
        ("image_url", explained(http_error(422)), None, "b"),
        ("image_url", error_with(response=httpx.Response(400)), None, "bc"),
        ("image_url", http_error(400), False, "b"),
        ("image_url", ValueError(), None, "bc"),
        ("image_url", http_error(429), None, "bcde"),
    ],
)
async def test_without_repeat_later_prompts_are_reduced(pool, refused, error, keep_failed, failed):
    async def reply(question, answer):
        *earlier, _ = await question.prompt(
            keep_failed=keep_failed, keep_reasoning=True, keep_images=True
        )
        pool.calls.append(question.text)
        if refused in str(earlier):
            raise error
        answer.write_reasoning("Hm.")
        answer.write("Fine.")

    pool.reply = reply
    pool.start()
    for text in "abcde":
        await pool.ask(text, data={"fileParts": [IMAGE] if text == "a" else []})
    assert "".join(pool.calls) == "abcde"
    assert [a.incomplete for a in await pool.answers()] == [text in failed for text in "abcde"]


async def test_without_repeat_a_refused_question_leaves_the_prompt(pool):
    async def reply(question, answer):
        prompt = "|".join(m["content"] for m in await question.prompt())
        pool.calls.append(prompt)
        if "bad" in prompt:
            raise http_error(400)
        answer.write("ok")

    pool.reply = reply
    pool.start()
    for text in "bad", "a", "b", "c":
        await pool.ask(text)
    assert pool.calls == ["bad", "a", "a|ok|b", "a|ok|b|ok|c"]


async def test_default_prompt_has_nothing_that_a_strict_model_refuses(pool):
    async def reply(question, answer):
        *earlier, last = await question.prompt(limit=4)
        if "reasoning_content" in str(earlier) or "image_url" in str(earlier):
            raise http_error(400)
        assert "image_url" in str(last)
        assert not earlier or IMAGE["url"] in str(earlier)
        answer.write_reasoning("Hm.")
        answer.write("Fine.")

    pool.reply = reply
    pool.start()
    for text in "abcde":
        await pool.ask(text, data={"fileParts": [IMAGE]})
    assert [a.incomplete for a in await pool.answers()] == [False] * 5


async def test_error_of_a_tool_does_not_run_it_again(pool):
    async def reply(question, answer):
        await question.prompt(keep_images=True)
        pool.calls.append(question.text)
        if question.text == "order":
            raise http_error(422)
        answer.write("Fine.")

    pool.reply = reply
    pool.start()
    await pool.ask("look", data={"fileParts": [IMAGE]})
    await pool.ask("order")
    assert pool.calls == ["look", "order"]


async def test_refusal_without_a_status_ends_after_two_failures(pool):
    async def reply(question, answer):
        prompt = "|".join(m["content"] for m in await question.prompt())
        pool.calls.append(prompt)
        if "bad" in prompt:
            raise ValueError("too many tokens")
        answer.write("ok")

    pool.reply = reply
    pool.start()
    for text in "bad", "a", "b", "c":
        await pool.ask(text)
    assert pool.calls == ["bad", "bad|a", "b", "b|ok|c"]


async def test_replaced_messages_do_not_use_up_the_prompt(aclient):
    seqs = {}
    for text in "abcde":
        seqs[text] = str(await aclient.send(ANN, text))
        await aclient.send(direct("assistant", "ann"), text.upper(), data={"question": seqs[text]})
    await aclient.send(ANN, "x", data={"replaces": seqs["c"]})
    [change] = [c async for c in aclient.changes() if c.text == "x"]
    question = imroute.Question(aclient, "assistant", change)
    for limit, want in enumerate(["x", "Bx", "bBx", "AbBx", "aAbBx", "aAbBx"]):
        assert "".join(m["content"] for m in await question.prompt(limit=limit)) == want


async def test_prompt_has_no_withdrawn_or_recalled_questions(aclient):
    await aclient.send(ANN, "for a person", data={"answer": False})
    await aclient.recall(ANN, await aclient.send(ANN, "secret"))
    seq = await aclient.send(ANN, "never mind")
    await aclient.set_data(ANN, seq, {"answer": False, "withdrawn": True})
    await aclient.send(direct("assistant", "ann"), "too late", data={"question": str(seq)})
    await aclient.send(ANN, "x")
    [change] = [c async for c in aclient.changes() if c.text == "x"]
    prompt = await imroute.Question(aclient, "assistant", change).prompt()
    assert [m["content"] for m in prompt] == ["for a person", "x"]


async def test_queued_question_is_read_again(aclient, tenant, pool, monkeypatch):
    monkeypatch.setattr("imroute._backlog._FRESH", 0)
    await aclient.set_room("desk", data={"assistant": "assistant"})
    await aclient.send(ANN, "slow")
    recalled, edited = await aclient.send(ANN, "secret"), await aclient.send(ANN, "tpyo")
    await aclient.send(in_room("ann", "desk"), "for a person")
    withdrawn = await aclient.send(ANN, "never mind")
    await aclient.send(direct("eve", "assistant"), "of a deleted user")
    pool.start(concurrency=1)
    await until(lambda: pool.calls)
    await aclient.recall(ANN, recalled)
    await aclient.edit(ANN, edited, "typo")
    await aclient.set_data(ANN, withdrawn, {"answer": False})
    await aclient.request("DELETE", "/v1/users/eve/history", query={"tenant": tenant})
    await aclient.set_room("desk", data={"assistant": None})
    pool.proceed.set()
    await pool.settled()
    assert pool.calls == ["slow", "typo"]


async def test_only_the_first_start_skips_old_questions(aclient, pool, monkeypatch):
    monkeypatch.setattr("imroute._backlog._FIRST_START", timedelta(days=-1))
    await aclient.send(ANN, "before the assistant existed")
    worker, serving = pool.start()
    await pool.settled()
    worker.stop()
    await until(serving.done)
    await aclient.send(ANN, "while all were down")
    pool.start()
    await pool.settled()
    assert pool.calls == ["while all were down"]


@pytest.mark.parametrize("first_start", [timedelta(days=-1), timedelta(days=1)])
async def test_worker_warns_while_it_is_behind(aclient, pool, monkeypatch, caplog, first_start):
    monkeypatch.setattr("imroute._backlog._FIRST_START", first_start)
    monkeypatch.setattr("imroute._backlog._WARNING_INTERVAL", 0)
    await aclient.send(direct("ann", "bob"), "hello")
    pool.start()
    await pool.settled()
    assert "assistant begins no answer until it has read the feed" in caplog.text


async def test_void_cursor(aclient, pool):
    await aclient.send(ANN, "hello")
    await aclient.set_cursor("assistant", 2**62)
    pool.start()
    assert [a.text for a in await until(pool.answers)] == ["re hello"]


async def test_key_without_a_scope_stops_the_worker(aclient, nodes, tenant, pool):
    await aclient.send(ANN, "hello")
    created = await aclient.request("POST", "/v1/api-keys", {"name": tenant, "scopes": ["history"]})
    async with imroute.AsyncClient(nodes, created["key"], tenant=tenant) as weak:
        with pytest.raises(imroute.Error, match="send"):
            await asyncio.wait_for(imroute.Worker(weak, pool.reply).serve(), 120)
    pool.start()
    assert [a.text for a in await pool.settled()] == ["re hello"]


async def test_blocking_handler_is_refused(aclient):
    with pytest.raises(TypeError, match="async def"):
        imroute.Worker(aclient, lambda question, answer: None)
