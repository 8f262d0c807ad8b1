// @ts-check

import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./App.jsx";
import { connect } from "./chat.js";

const NAME = "[a-z0-9_\\-]{1,32}";

/** Stands in for your own login. It puts the name into the address, so each tab can have another. */
function SignIn() {
  return (
    <form className="sign-in">
      <h1>Chat</h1>
      <input name="user" aria-label="Your name" placeholder="Your name, such as ann" pattern={NAME} title="Small letters and digits" required autoFocus />
      <button>Sign in</button>
    </form>
  );
}

const user = new URLSearchParams(location.search).get("user") ?? "";
const page = new RegExp(`^${NAME}$`).test(user) ? <App client={connect(user)} /> : <SignIn />;
createRoot(/** @type {HTMLElement} */ (document.getElementById("app"))).render(<StrictMode>{page}</StrictMode>);
