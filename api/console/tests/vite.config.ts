// Tests need none of the console's plugins.
export default { cacheDir: 'node_modules/.vite', server: { ws: false, watch: null } };
