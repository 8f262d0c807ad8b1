import random

import pytest

from imroute import direct
from imroute._queue import Pending, Queue

pytestmark = pytest.mark.anyio


def filled(users, attempts=0):
    queue = Queue()
    questions = [
        Pending(direct("assistant", str(user)), at, at, at - 1, None, attempts)
        for at, user in enumerate(users, 1)
    ]
    for each in questions:
        queue.add(each)
    return queue, questions


async def test_workers_that_lose_claims_spread_out():
    """Each of three workers learns of the others' claims only after 20 further ones of its own."""
    random.seed(1)
    workers, won, claims = [filled(range(3000)) for _ in range(3)], {}, 0
    while len(won) < 3000:
        news = []
        for queue, _ in workers * 20:
            if pending := queue.take():
                claims += 1
                queue.note_claim(won=won.setdefault(pending.at, pending) is pending)
                news.append(pending.at)
        for queue, questions in workers:
            for at in news:
                queue.remove(questions[at - 1])
    assert claims < 1.15 * len(won)


async def test_a_conversation_keeps_its_order():
    queue, questions = filled("ab" * 50)
    queue.note_claim(won=False)
    taken = list(iter(queue.take, None))
    assert sorted(taken, key=lambda each: each.conversation.to) == questions[::2] + questions[1::2]


@pytest.mark.parametrize("deadly", [0, 17, 99])
async def test_deadly_question_takes_no_other_with_it(deadly):
    """A worker dies whenever it runs one question. That ends all answers that run with it."""
    attempts, answered = dict.fromkeys(range(100), 0), []
    while attempts:
        queue = Queue()
        for at, count in attempts.items():
            queue.add(Pending(direct("assistant", str(at)), at, at, 0, None, count))
        running = [each.at for each in iter(queue.take, None)]
        for at in running:
            attempts[at] += 1
            if deadly not in running:
                answered.append(at)
            if deadly not in running or attempts[at] == 5:
                del attempts[at]
    assert sorted(answered) == [at for at in range(100) if at != deadly]


async def test_news_during_an_attempt_cuts_the_pause_short():
    queue, [pending] = filled("a")
    assert queue.take() is pending
    queue.add(pending)
    assert queue.take() is None
    queue.finish(pending, 1000)
    assert queue.take() is pending
    queue.finish(pending, 1000)
    assert queue.take() is None
