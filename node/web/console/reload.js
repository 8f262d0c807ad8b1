// @ts-check
// Reloads a page whose scripts did not all arrive. A browser never asks for a failed module again, so one lost request
// would leave the page empty. This is a classic script that follows the page's module, and runs before that module's error.

document.querySelector('script[type="module"]')?.addEventListener("error", async () => {
  const pause = 2_000; // milliseconds
  const maxReloads = 10; // of a tab, in case a proxy or an extension blocks a script
  const reloads = Number(sessionStorage.getItem("imroute.reloads"));
  if (reloads >= maxReloads) return;
  sessionStorage.setItem("imroute.reloads", String(reloads + 1));
  // While the server is away, a reload would end at the browser's own error page.
  const isServed = () => fetch(location.href, { signal: AbortSignal.timeout(15_000) }).then((answer) => answer.ok, () => false);
  do {
    await new Promise((resolve) => setTimeout(resolve, pause));
  } while (!(await isServed()));
  location.reload();
});
