import { mount } from 'svelte';
import { link } from './api/link.svelte';
import App from './App.svelte';
import './style.css';

void link.keep();
mount(App, { target: document.body });
