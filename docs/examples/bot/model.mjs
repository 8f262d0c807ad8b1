// @ts-check
// Streams an answer from a server with OpenAI's chat completions API.
const { MODEL_URL = "http://127.0.0.1:11434/v1", MODEL = "llama3", MODEL_KEY = "none" } = process.env;

/**
 * @param {{role: string, content: string}[]} messages
 * @param {AbortSignal} signal
 */
export async function* complete(messages, signal) {
  const response = await fetch(`${MODEL_URL}/chat/completions`, {
    method: "POST",
    headers: { "Content-Type": "application/json", Authorization: `Bearer ${MODEL_KEY}` },
    body: JSON.stringify({ model: MODEL, messages, stream: true }),
    signal,
  });
  if (!response.ok || !response.body) throw new Error(`the model answered ${response.status}: ${await response.text()}`);

  let finish;
  let rest = ""; // a line that has not ended yet
  for await (const chunk of response.body.pipeThrough(new TextDecoderStream())) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines.filter((line) => line.startsWith("data:"))) {
      const data = line.slice("data:".length).trim();
      if (data === "[DONE]") continue;
      const { error, choices } = JSON.parse(data);
      if (error) throw new Error(`the model failed: ${error.message ?? error}`);
      finish = choices?.[0]?.finish_reason || finish;
      if (choices?.[0]?.delta?.content) yield choices[0].delta.content;
    }
  }
  if (finish !== "stop") throw new Error(`the model did not finish: ${finish}`);
}
