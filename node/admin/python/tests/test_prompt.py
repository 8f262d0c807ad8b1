import pytest

import imroute
from imroute import direct

pytestmark = pytest.mark.anyio

ANN, BOT = direct("ann", "assistant"), direct("assistant", "ann")


async def turn(client, text, answer, ending="end"):
    seq = await client.send(ANN, text)
    stream = await client.stream(BOT, data={"question": str(seq)})
    if ending == "stop":
        await client.stop(BOT, stream.seq)
        return
    stream.write(answer)
    await getattr(stream, ending)()


async def ask(client, text):
    """Returns a function that shows the question's prompt, with the answers in capitals."""
    seq = await client.send(ANN, text)
    [change] = [c async for c in client.changes() if c.type == "message" and c.seq == seq]

    async def prompt(**options):
        messages = await imroute.Question(client, "assistant", change).prompt(**options)
        assert all((m["role"] == "assistant") == m["content"].isupper() for m in messages)
        return "|".join(m["content"] for m in messages)

    return prompt


@pytest.mark.parametrize(("text", "ending"), [("", "fail"), ("HALF", "fail"), ("", "stop")])
async def test_failed_turn_can_be_left_out(aclient, text, ending):
    await turn(aclient, "a", "A")
    await turn(aclient, "b", "B")
    await turn(aclient, "bad", text, ending)
    await turn(aclient, "c", "C")
    prompt = await ask(aclient, "x")
    assert await prompt() == await prompt(keep_failed=True) == "a|A|b|B|bad|c|C|x"
    assert await prompt(keep_failed=False) == "a|A|b|B|c|C|x"
    assert await prompt(keep_failed=False, limit=6) == "b|B|c|C|x"
    assert await prompt(keep_failed=False, limit=4) == "c|C|x"


async def test_failures_shorten_a_history_that_is_too_long(aclient):
    await turn(aclient, "a", "LONG")
    await turn(aclient, "b", "B")
    await turn(aclient, "c", "", "fail")
    prompt = await ask(aclient, "x")
    assert await prompt(keep_failed=False, limit=4) == "b|B|x"


async def test_alternating_roles_are_optional(aclient):
    await aclient.send(BOT, "HELLO")
    await turn(aclient, "no comment", "")
    await turn(aclient, "a", "A")
    await aclient.send(BOT, "PS")
    await aclient.send(ANN, "wait")
    prompt = await ask(aclient, "x")
    assert await prompt() == "HELLO|no comment|a|A|PS|wait|x"
    assert await prompt(system="s", alternate=True) == "s|no comment\n\na|A\n\nPS|wait\n\nx"
    assert await prompt(limit=3, alternate=True) == "wait\n\nx"


async def test_max_chars(aclient):
    await turn(aclient, "aaa", "AAA")
    prompt = await ask(aclient, "xx")
    assert await prompt(system="s", max_chars=9) == "s|aaa|AAA|xx"
    assert await prompt(system="s", max_chars=8) == "s|AAA|xx"
    assert await prompt(system="s", max_chars=8, alternate=True) == "s|xx"
    assert await prompt(max_chars=1) == "xx"
