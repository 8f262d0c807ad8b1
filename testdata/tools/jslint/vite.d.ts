// What the app of the tutorial uses of Vite.
interface ImportMeta {
  readonly env: { readonly DEV: boolean };
}
