export default {
  server: {
    host: "127.0.0.1",
    port: 7770,
    strictPort: true, // the nodes allow this origin
    proxy: { "/api": "http://127.0.0.1:7700" },
    // The tutorial keeps the nodes' files in this folder, and they include secrets.
    fs: { allow: ["index.html", "src", "node_modules"] },
    watch: { ignored: ["**/data/**"] },
  },
};
