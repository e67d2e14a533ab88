// `vite.config.ts` makes these modules from the OpenAPI document.

declare module 'virtual:kinds' {
  const kinds: import('./api/types').Kind[];
  export default kinds;
}

declare module 'virtual:schemas' {
  const schemas: Record<string, import('./api/types').JsonSchema>;
  export default schemas;
}
