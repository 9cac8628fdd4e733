import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { adoptLaunchToken, shareToken } from './api/token.ts';
import { App } from './app.tsx';
import { guardFocus } from './focus.ts';
import './styles/base.css';
import './styles/components.css';
import './styles/clusters.css';
import './styles/operation.css';
import './styles/policies.css';
import './styles/workloads.css';

adoptLaunchToken();
shareToken();
guardFocus();
addEventListener('hashchange', adoptLaunchToken);

const root = document.getElementById('root');
if (root === null) throw new Error('index.html has no root element');
createRoot(root).render(
  <StrictMode>
    <App />
  </StrictMode>,
);
