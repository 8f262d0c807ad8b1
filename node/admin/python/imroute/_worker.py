"""One of any number of equal processes that answer an assistant's questions."""

import asyncio
import inspect
import logging
import signal
from collections.abc import Awaitable, Callable, Container
from contextlib import suppress

from ._answer import Answer
from ._backlog import Backlog
from ._client import AsyncClient
from ._errors import AnswerError, Error, NotAuthorError, StoppedError, UnavailableError
from ._question import Question, answer_fields
from ._queue import Pending, Queue
from ._refusal import has_status_code, is_refusal
from ._stream import AsyncStream
from ._text import well_formed
from ._types import Fields

_log = logging.getLogger("imroute")

_SAVE_INTERVAL = 1
_LAST_SAVE_TIMEOUT = 5
_MAX_CLAIMS = 16  # under way; further ones would race with other workers' in vain
_RETRY_PAUSE = 2.0
_RECHECK = 60.0  # seconds; the feed usually reports sooner what became of another worker's answer
_MAX_FAILURE = 200  # bytes of the message that readers get


async def _fail(stream: AsyncStream, error: AnswerError, more: Fields) -> None:
    message = well_formed(str(error.message)).encode()[:_MAX_FAILURE].decode(errors="ignore")
    await stream._fail_with({"failure": {"reason": str(error.reason), "message": message}} | more)


def _for_readers(error: Exception) -> AnswerError:
    """The text of any other exception may have secrets, so it goes only to the log."""
    if isinstance(error, AnswerError):
        return error
    if isinstance(error, TimeoutError):
        return AnswerError("The answer took too long.", "timeout")
    if isinstance(error, Error) and error.reason == "too_large":
        return AnswerError("The answer is too large.", "too_large")
    return AnswerError("The assistant ran into an error.")


class Worker:
    """Calls `handler` for each question to the user `name` whose answer this worker wins.

    Questions are the stored messages to that user, and those in rooms whose data has
    {"assistant": name}. The handler is cancelled when its answer is stopped or taken over. If it
    raises or takes more than `timeout` seconds, the answer ends as incomplete.

    The handler is called at most once for an answer, so an answer that loses its worker ends as
    incomplete too. `repeat=True` suits a handler without side effects. It is then called again
    after a model has refused its prompt, and for an answer that has lost its worker, up to
    `attempts` times.
    """

    def __init__(
        self,
        client: AsyncClient,
        handler: Callable[[Question, Answer], Awaitable[None]],
        *,
        name: str = "assistant",
        concurrency: int = 100,
        timeout: float = 600,
        attempts: int = 5,
        repeat: bool = False,
    ) -> None:
        if not isinstance(client, AsyncClient):
            raise TypeError("a Worker needs an AsyncClient")
        if not inspect.iscoroutinefunction(handler):
            raise TypeError(
                "want a handler like `async def reply(question, answer)`, with no yield"
            )
        inspect.signature(handler).bind("question", "answer")
        if concurrency < 1 or timeout <= 0 or attempts < 1:
            raise ValueError("concurrency, timeout and attempts must be positive")
        self._client = client
        self._handler = handler
        self._name = name
        self._timeout = timeout
        self._attempts = attempts
        self._repeat = repeat
        self._queue = Queue()
        self._backlog = Backlog(client, name, self._queue, _RECHECK)
        self._slots = asyncio.Semaphore(concurrency)
        self._claims = asyncio.Semaphore(_MAX_CLAIMS)
        self._stopping = asyncio.Event()
        self._tasks: set[asyncio.Task[None]] = set()
        self._busy: set[asyncio.Task[None] | None] = set()  # those that may hold an answer
        self._failure: BaseException | None = None

    def run(self) -> None:
        """Serves until SIGTERM or Ctrl-C, and finishes its answers. A second signal exits."""
        if not _log.hasHandlers():
            logging.basicConfig(format="%(asctime)s %(levelname)s %(message)s")
            _log.setLevel(logging.INFO)
        asyncio.run(self._serve_until_signal())

    async def serve(self) -> None:
        """Serves until `stop`. If it is cancelled, other workers begin its answers again.

        It outlasts outages, and raises if the cluster refuses it, as for a revoked API key.
        """
        self._spawn(self._backlog.follow())
        self._spawn(self._dispatch())
        self._spawn(self._save_regularly())
        try:
            await self._stopping.wait()
            _log.info("finishing %d answers", len(self._busy))
            await self._end_tasks(spared=self._busy)
        finally:
            self.stop()
            await self._end_tasks(spared=())
        if self._failure:
            raise self._failure
        with suppress(TimeoutError):
            await asyncio.wait_for(self._backlog.save(), _LAST_SAVE_TIMEOUT)

    def stop(self) -> None:
        """Takes no more questions. `serve` returns when the running answers have ended."""
        self._stopping.set()

    async def _serve_until_signal(self) -> None:
        loop = asyncio.get_running_loop()

        def on_signal(number: int, frame: object) -> None:
            signal.signal(number, signal.SIG_DFL)
            loop.call_soon_threadsafe(self.stop)

        former = {each: signal.signal(each, on_signal) for each in (signal.SIGTERM, signal.SIGINT)}
        try:
            async with self._client:
                await self.serve()
        finally:
            for number, handler in former.items():
                signal.signal(number, handler)

    async def _end_tasks(self, spared: Container[object]) -> None:
        """Cancels repeatedly, because a library's timeout can swallow a cancellation."""
        while self._tasks:
            for task in self._tasks:
                if task not in spared:
                    task.cancel()
            await asyncio.wait(self._tasks, timeout=1)

    def _spawn(self, work: Awaitable[None]) -> None:
        task = asyncio.ensure_future(work)
        self._tasks.add(task)
        task.add_done_callback(self._reap)

    def _reap(self, task: asyncio.Task[None]) -> None:
        self._tasks.remove(task)
        if not task.cancelled() and (error := task.exception()):
            self._failure = self._failure or error
            self.stop()

    async def _save_regularly(self) -> None:
        while not self._stopping.is_set():
            await asyncio.sleep(_SAVE_INTERVAL)
            await self._backlog.save()

    async def _dispatch(self) -> None:
        """Chooses each question as late as possible, so that it knows of other workers' claims."""
        while not self._stopping.is_set():
            await self._slots.acquire()
            await self._claims.acquire()
            pending = None
            while not pending:
                await self._queue.wait()
                await self._backlog.catch_up()
                pending = self._queue.take()
            self._spawn(self._attempt(pending))

    async def _attempt(self, pending: Pending) -> None:
        if self._stopping.is_set():
            return
        self._busy.add(asyncio.current_task())
        pause = _RECHECK
        try:
            if await self._compete(pending):
                self._backlog.settle(pending)
        except Error as error:
            if error.status in (401, 403):
                raise
            _log.warning("cannot answer %d of %s: %s", pending.seq, pending.conversation, error)
            if error.reason in ("forbidden", "bad_request"):
                self._backlog.settle(pending)
            pause = _RETRY_PAUSE
        finally:
            self._busy.remove(asyncio.current_task())
            self._queue.finish(pending, pause)
            self._slots.release()

    async def _claim(self, pending: Pending) -> tuple[Question, AsyncStream] | None:
        """The claim stores the attempt's number, so it counts however the worker ends."""
        change = await self._backlog.question(pending)
        if not change or pending.settled:
            return None
        if pending.attempts and not self._repeat:
            return None  # its author may return; otherwise silence ends it, and its text stays
        conversation, attempt = pending.conversation, pending.attempts + 1
        stream = await self._client.stream(
            conversation,
            key=f"answer/{conversation.kind}/{conversation.to}/{change.seq}",
            data=answer_fields(change.seq, attempt),
            stoppable_by=change.user,
        )
        if attempt == 1:  # all workers claim a stalled answer, in whatever order
            self._queue.note_claim(won=stream.won)
        return Question(self._client, self._name, change, attempt, repeats=self._repeat), stream

    async def _compete(self, pending: Pending) -> bool:
        """Returns whether the question is settled."""
        try:
            claimed = await self._claim(pending)
        finally:
            self._claims.release()
        if not claimed:
            return True
        question, stream = claimed
        if not stream.won:
            return stream.claim == "ended"
        conversation = pending.conversation
        await self._write(pending, question, stream)
        error = stream.error
        if error and (error.status or isinstance(error, NotAuthorError | UnavailableError)):
            raise error
        if error and not isinstance(error, StoppedError):
            _log.warning("answer %d of %s was cut off: %s", stream.seq, conversation, error)
        return not error or error.reason != "closed"

    async def _write(self, pending: Pending, question: Question, stream: AsyncStream) -> None:
        """Runs the handler for as long as the stream is this worker's."""
        handling = asyncio.create_task(self._handle(pending, question, stream))
        try:
            await stream.wait_closed()
        finally:
            stream.abandon()
            handling.cancel()
            await asyncio.wait([handling])

    async def _handle(self, pending: Pending, question: Question, stream: AsyncStream) -> None:
        try:
            if question.attempt > self._attempts:
                raise AnswerError("The assistant was interrupted too often.", "crashed")
            if not self._repeat and not await self._backlog.is_first_claim(pending):
                raise AnswerError("The assistant was interrupted.", "crashed")
            if question.attempt > 1:
                _log.warning(
                    "answer %d of %s has lost its worker, and begins again",
                    stream.seq,
                    question.conversation,
                )
            answer = Answer(stream, question)
            async with answer._writer, asyncio.timeout(self._timeout) as deadline:
                await self._call_handler(question, answer, stream)
            if deadline.expired():  # the handler has swallowed its cancellation
                raise TimeoutError
            await stream.end()
        except Exception as error:
            if not stream.error and not isinstance(error, StoppedError):
                _log.exception("answer %d of %s failed", stream.seq, question.conversation)
                await _fail(stream, _for_readers(error), question._failure_fields())
        finally:
            await stream.fail()

    async def _call_handler(self, question: Question, answer: Answer, stream: AsyncStream) -> None:
        """Keeps a conversation going whose history makes the model refuse every prompt.

        The cause may be a failed question, reasoning, or an image whose URL has expired. A prompt
        keeps failed questions, because the user may say "try again". After a proven refusal, later
        prompts are reduced, or with `repeat` the handler is called once more with a reduced one.
        An unexplained error reduces later prompts only if it follows another failure. An HTTP
        client's status may be a tool's too, so it counts only after a failed question.
        """
        try:
            await self._handler(question, answer)
        except Exception as error:
            task = asyncio.current_task()
            is_over = stream.error or (task and task.cancelling())
            refused = is_refusal(error)
            if is_over or not answer._writer.is_empty or refused is False:
                raise
            is_proven = refused and (question._keeps_failed or has_status_code(error))
            if is_proven and not self._repeat:
                question._needs_reduction = True
                raise
            if not (is_proven and question._may_repeat):
                question._maybe_refused = refused or question._may_repeat
                raise
            _log.warning(
                "answer %d of %s is tried again with a reduced prompt, after %r",
                stream.seq,
                question.conversation,
                error,
            )
            question._is_repeated = True
            await self._handler(question, answer)
