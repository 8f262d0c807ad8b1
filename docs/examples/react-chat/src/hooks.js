// @ts-check

import { useState, useSyncExternalStore } from "react";
import { ImrouteError } from "imroute";

/**
 * @template T
 * @param {import("imroute").ClientStore<T>} store
 */
export const useStore = (store) => useSyncExternalStore(store.subscribe, store.getSnapshot, store.getServerSnapshot);

/** @param {() => void} listener */
function onVisibility(listener) {
  document.addEventListener("visibilitychange", listener);
  return () => document.removeEventListener("visibilitychange", listener);
}

export const useVisible = () => useSyncExternalStore(onVisibility, () => !document.hidden);

/**
 * Runs a form that has one text field. The text stays in the field until submit has succeeded.
 * @param {(text: string, button: string) => Promise<unknown>} submit
 */
export function useForm(submit) {
  const [text, setText] = useState("");
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState("");

  /** @param {import("react").SubmitEvent<HTMLFormElement>} event */
  async function onSubmit(event) {
    event.preventDefault();
    if (busy) return;
    setBusy(true);
    setError("");
    try {
      await submit(text, event.nativeEvent.submitter?.getAttribute("value") ?? "");
      setText("");
    } catch (failure) {
      setError((failure instanceof ImrouteError && failure.text) || /** @type {Error} */ (failure).message);
    }
    setBusy(false);
  }

  /** @param {import("react").ChangeEvent<HTMLInputElement>} event */
  const onChange = (event) => setText(event.target.value);
  return { onSubmit, error, input: { value: text, onChange, readOnly: busy, required: true, autoComplete: "off" } };
}
